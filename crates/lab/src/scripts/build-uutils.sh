# Builds uutils, in the version of Ubuntu 26.04, and sudo-rs from their crates into the working directory.
set -eu
command -v cargo >/dev/null || { echo 'cargo is not on this machine' >&2; exit 1; }
unset CARGO_TARGET_DIR
export CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_OPT_LEVEL=1 CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16
cargo install --quiet --locked --root . coreutils@0.8.0 --features unix --bin coreutils </dev/null
cargo install --quiet --locked --root . sudo-rs@0.2.16 --bin sudo </dev/null
mv bin/* .
rm -r bin .crates*
