name: Prepare
description: Installs what CONTRIBUTING.md asks for, and `as-root`, which runs a command as root with these tools.

inputs:
  cache:
    description: Whether to keep compiled dependencies and the binaries of labs between runs.
    default: "true"

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - shell: bash
      run: |
        rustup toolchain install 1.100.1 --profile minimal --component clippy,rustfmt
        rustup default 1.100.1
        sudo apt-get update -qq
        sudo apt-get install -y -qq debian-archive-keyring
        sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
        echo "RRECOVER_CACHE=$RUNNER_TEMP/rrecover" >>"$GITHUB_ENV"
        sudo tee /usr/local/bin/as-root >/dev/null <<'SCRIPT'
        #!/bin/sh
        # The cache is saved by the runner's user, who has to be able to read it.
        trap 'sudo chown -R "$USER" "$RRECOVER_CACHE"' EXIT
        sudo --preserve-env env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" HOME=/root "$@"
        SCRIPT
        sudo chmod +x /usr/local/bin/as-root
    - if: inputs.cache == 'true'
      uses: actions/cache@v4
      with:
        path: ${{ runner.temp }}/rrecover
        key: ${{ github.workflow }}-${{ hashFiles('Cargo.lock', 'crates/lab/src/**', 'tools/**') }}
        restore-keys: ${{ github.workflow }}-
