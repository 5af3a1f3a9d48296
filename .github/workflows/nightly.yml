name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Earlier test results name their commits.
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Check out the projects that tests compare with
        run: |
          clone() {
            git clone --quiet --filter=blob:none --no-checkout "https://github.com/$2" "$RUNNER_TEMP/$1"
            git -C "$RUNNER_TEMP/$1" checkout --quiet "$3"
            echo "$1=$RUNNER_TEMP/$1" >>"$GITHUB_ENV"
          }
          clone RRECOVER_KUBESPRAY kubernetes-sigs/kubespray 46dbdd39
          clone RRECOVER_ETCD_OPERATOR openshift/cluster-etcd-operator main
          clone RRECOVER_OPENSHIFT_ANSIBLE openshift/openshift-ansible release-3.11
      - run: as-root make test-all PART=${{ matrix.part }}/${{ strategy.job-total }}
      - if: always()
        run: sudo chmod -R a+rX target/test-logs
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ matrix.part }}
          path: |
            tests/results.tsv
            target/test-logs
