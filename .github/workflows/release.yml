name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check the tag against Cargo.toml, and take its notes from CHANGELOG.md
        run: |
          version=${GITHUB_REF_NAME#v}
          grep -Fx "version = \"$version\"" Cargo.toml
          awk -v version="$version" '/^## / { on = $2 == version; next } on' CHANGELOG.md >notes.md
          test -s notes.md
      - uses: ./.github/actions/prepare
        with:
          cache: "false"
      - run: as-root make dist test-dist
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: |
            dist
            notes.md

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file notes.md dist/*
