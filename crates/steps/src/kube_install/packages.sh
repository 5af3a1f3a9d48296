# shellcheck shell=sh
# Installs packages from this host's own sources. Call `offered`, then `install_packages` with those that it printed.
#   manager   apt or dnf, as on the peer
#   packages  lines of `NAME VERSION`
#   held      the names of the packages that the peer holds, and dnf does not hold yet
#   check     yes: ask only the package lists that the host has
#   log       the file for the package manager's output
: inputs "${check-} ${held-} ${log-} ${manager-} ${packages-}"

export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
networks=/etc/cni/net.d
if [ "$manager" = apt ]; then
	# The host's own configuration files stay, because the peer's replace them afterwards. Nothing is removed.
	apt_get() {
		limit=$1 && shift
		timeout "$limit" apt-get -y -q -o DPkg::Lock::Timeout=120 -o Acquire::Retries=1 -o Acquire::http::Timeout=15 \
			-o Acquire::https::Timeout=15 -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove \
			--allow-downgrades --allow-change-held-packages "$@" </dev/null
	}
	is_usable() { command -v apt-get >/dev/null; }
	# shellcheck disable=SC2016 # dpkg-query fills them in
	installed() { dpkg-query -W -f '${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | sed -n 's/^installed //p'; }
	separator='='
	refresh() { timeout 90 apt-get -q -o Acquire::Retries=0 -o Acquire::http::Timeout=15 -o Acquire::https::Timeout=15 update </dev/null; }
	resolves() { apt_get 60 --simulate install "$@"; }
	download() { apt_get 600 --download-only install "$@"; }
	unpack() { apt_get 900 install "$@"; }
	hold() { apt-mark hold "$1"; }
else
	# kubeadm's documentation excludes its packages in the repository's file, in place of a hold.
	dnf_run() {
		limit=$1 && shift
		timeout "$limit" dnf -y -q '--setopt=disable_excludes=all,*' --setopt=install_weak_deps=False --setopt=timeout=15 \
			--setopt=retries=1 "$@" </dev/null
	}
	is_usable() { command -v dnf >/dev/null; }
	installed() { ! rpm --quiet -q "$1" || rpm -q --qf '%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n' "$1"; }
	separator=-
	refresh() { dnf_run 90 makecache; }
	resolves() { for one; do dnf_run 60 --cacheonly repoquery "$one" | grep -q . || return; done; }
	download() { dnf_run 600 install --downloadonly "$@"; }
	unpack() { dnf_run 900 install "$@"; }
	hold() { dnf_run 60 versionlock add "$1"; }
fi

# Prints the packages on standard input that are not installed in their version, as the package manager names them.
missing() {
	while read -r name version; do
		[ -z "$name" ] || [ "$(installed "$name")" = "$version" ] || printf '%s\n' "$name$separator$version"
	done
}

# Prints `installed NAME` for each package that the host has in its version, and `offered NAME` for each that it has
# downloaded. If the sources have a package, but the download fails, prints `error TEXT`. Installs nothing.
# shellcheck disable=SC2086 # names without spaces
offered() {
	is_usable && [ -w /usr/bin ] || return 0
	wanted=$(printf '%s\n' "$packages" | missing) found='' said=''
	if [ -n "$wanted" ]; then
		[ "$check" = yes ] || { resolves $wanted && download $wanted && found=$wanted; } || refresh
		if [ -z "$found" ]; then
			for one in $wanted; do ! resolves "$one" || found="$found $one"; done
			[ -z "$found" ] || [ "$check" = yes ] || { said=$(download $found 2>&1) && said=''; } || found=''
		fi
	fi >/dev/null 2>&1
	[ -z "$said" ] || printf 'error %s\n' "$(printf '%s\n' "$said" | grep -E '^E(:|rror)' | head -n 1)"
	printf '%s\n' "$packages" | while read -r name version; do
		if ! printf '%s\n' $wanted | grep -qxF -e "$name$separator$version"; then
			echo "installed $name"
		elif printf '%s\n' $found | grep -qxF -e "$name$separator$version"; then
			echo "offered $name"
		fi
	done
}

# Installs `packages`. Prints `unheld NAME` for each package of `held` that is installed, and cannot be held.
# shellcheck disable=SC2086 # names without spaces
install_packages() {
	# A package manager that is cut off leaves a database that needs repair, so this outlives the SSH connection.
	trap '' HUP PIPE
	(umask 077 && mkdir -p -- "${log%/*}") || return
	umask 022
	wanted=$(printf '%s\n' "$packages" | missing)
	before=$(ls "$networks" 2>/dev/null)
	[ -z "$wanted" ] || unpack $wanted >>"$log" 2>&1 || { tail -n 5 "$log" >&2 && return 1; }
	# CRI-O's package has a pod network of its own. Pods would get its addresses until the cluster's plugin runs.
	for path in "$networks"/*; do
		[ ! -f "$path" ] || printf '%s\n' "$before" | grep -qxF -e "${path##*/}" || mv -- "$path" "${log%/*}/" || return
	done
	for name in $held; do
		[ -z "$(installed "$name")" ] || hold "$name" >>"$log" 2>&1 || echo "unheld $name"
	done
}
