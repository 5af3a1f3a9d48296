#!/bin/sh
# Installs what the build, the lab and the tests need on a Debian machine, and starts a Docker engine where
# none runs. Ends with an engine that answers, or says in one sentence what is missing. Run again, it does
# nothing when all is there. With the argument `dist` or `test-dist`, it sets up for that target of the Makefile.
set -eu

# How long an engine may take to answer, in seconds: on a slow disk its first start takes a minute or more.
patience=${RRECOVER_ENGINE_PATIENCE:-180}
log=/var/log/dockerd.log

# shellcheck disable=SC2016 # The backquotes are text.
fail() {
    printf 'setup: %s; `cargo test`, `make check` and `make build` need neither root nor Docker\n' "$1" >&2
    exit 1
}

# A client whose engine hangs waits for ever.
answers() { timeout 20 docker info >/dev/null 2>&1; }

need=''
want() { command -v "$1" >/dev/null 2>&1 || need="$need $2"; }

install_missing() {
    [ -n "$need" ] || return 0
    if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null 2>&1; then
        fail "these Debian packages are missing, and only root can install them:$need"
    fi
    echo "installing:$need"
    apt-get update -qq || fail 'the package lists cannot be downloaded'
    # shellcheck disable=SC2086 # a list of package names
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $need >/dev/null ||
        fail "these Debian packages cannot be installed:$need"
}

want cc gcc
[ -e /usr/include/stdlib.h ] || need="$need libc6-dev"
want skopeo skopeo
want python3 python3
python3 -c 'import ensurepip, venv' 2>/dev/null || need="$need python3-venv"

if [ "${1:-}" = dist ]; then
    want mmdebstrap mmdebstrap
    want umoci umoci
    install_missing
    exit 0
elif [ "${1:-}" = test-dist ]; then
    want bsdtar libarchive-tools
    want qemu-aarch64-static qemu-user-static
    want umoci umoci
fi

# Not for rrecover itself: for the etcd client of the tests.
want protoc protobuf-compiler
[ -e /usr/include/google/protobuf/descriptor.proto ] || need="$need libprotobuf-dev"
want debootstrap debootstrap
want sshd openssh-server
want ssh-keygen openssh-client
want sudo sudo
want doas doas
want dropbear dropbear-bin
want busybox busybox
want fish fish
want zsh zsh
want groff groff-base
want tcsh tcsh
want curl curl
want openssl openssl
want shellcheck shellcheck
# Only slow tests need these.
if [ "${1-}" = --all ]; then
    want chromium chromium
    want qemu-system-x86_64 qemu-system-x86
    want mke2fs e2fsprogs
fi
want strace strace
want tmux tmux

if command -v docker >/dev/null 2>&1 && answers; then
    engine=running
else
    engine=none
    want docker docker.io
    [ -n "${DOCKER_HOST:-}" ] || want dockerd docker.io
fi

install_missing

[ "$engine" = none ] || exit 0
# Installing it may have started it.
! answers || exit 0
[ -z "${DOCKER_HOST:-}" ] || fail "the Docker engine at DOCKER_HOST=$DOCKER_HOST does not answer"
[ "$(id -u)" -eq 0 ] || fail 'no Docker engine answers, and only root can start one'

# Whether an engine runs here, be it that it does not answer yet.
runs() {
    pid=$(cat /var/run/docker.pid 2>/dev/null) || return 1
    [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = dockerd ]
}

echo 'starting the Docker engine'
started=$$
if runs; then
    log='its own log'
elif [ -d /run/systemd/system ]; then
    log='journalctl -u docker'
    systemctl start docker || fail "the Docker engine does not start (see $log)"
else
    nohup dockerd >"$log" 2>&1 </dev/null &
    started=$!
fi

end=$(($(date +%s) + patience))
until answers; do
    # Ours ends when another one was quicker.
    kill -0 "$started" 2>/dev/null || runs || fail "the Docker engine exited before it answered (see $log)"
    [ "$(date +%s)" -lt "$end" ] || fail "the Docker engine does not answer after $patience s (see $log)"
    sleep 0.5
done
