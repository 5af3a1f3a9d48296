# Runs once inside the new root: replaces each of GNU's core utilities that uutils has, and sudo.
set -eu
tools=/opt/host-tools
for name in $("$tools/coreutils" --list); do
    if dpkg --listfiles coreutils | grep -qxF -e "/bin/$name" -e "/usr/bin/$name"; then
        "$tools/coreutils" ln -sf "$tools/coreutils" "/usr/bin/$name"
    fi
done
install -m 4755 "$tools/sudo" /usr/bin/sudo
