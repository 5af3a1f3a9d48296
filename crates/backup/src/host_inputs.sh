# shellcheck shell=sh
# Finds the files that the static pods, the kubelet and the runtime are configured to read, wherever they are: those that
# a manifest or unit names, those that these name in turn, and the targets of links. Lists have one path per line.
#   inputs  the files that the control plane's flags name, as the host has them
#   logs    the logs that it writes
: inputs "${config_dir-} ${inputs-} ${kubelet_config-} ${kubelet_kubeconfig-} ${logs-} ${manifest_dir-} ${runtime_config-}"

newline='
'
# Prints the absolute paths in the input, except in comments. Of a pattern, it prints the directory.
mentioned() {
	grep -av '^[[:space:]]*#' | grep -aoE "(^|[=:,[ \"'])-?/[A-Za-z0-9_][A-Za-z0-9_./+@-]*" | sed 's|^[^/]*||; s|/*$||' | normalized
}
normalized() { sed 's|/\(\.\{0,1\}/\)*|/|g'; }

# Whether a path is the site's configuration. The rest belongs to the operating system or the machine, or is in the
# archive of binaries, and must not be restored onto another host.
is_configuration() {
	case $newline$inputs$newline in *"$newline$1$newline"*) return 0 ;; esac
	case $1/ in
	/proc/* | /sys/* | /dev/* | /run/* | /var/run/* | /boot/* | /var/log/* | *.log/ | */../* | /var/lib/rrecover*) return 1 ;;
	/lib*/* | /bin/* | /sbin/* | /usr/lib*/* | /usr/bin/* | /usr/sbin/* | /etc/ssh/* | */.ssh/*) return 1 ;;
	/etc/passwd/ | /etc/group/ | /etc/shadow/ | /etc/machine-id/ | /etc/hostname/ | /etc/fstab/ | /etc/localtime/ | /etc/*-release/) return 1 ;;
	/etc/ssl/certs/ca-* | /etc/pki/tls/certs/ca-* | /etc/pki/ca-trust/extracted/*) return 1 ;;
	esac
	for log in $logs; do
		case $1 in "$log" | "$log".* | "${log%.*}"-20*) return 1 ;; esac
	done
	[ ! -f "$1" ] || [ ! -x "$1" ] || [ "$(head -c 2 "$1")" = '#!' ] || grep -Iq . "$1"
}

# Whether a directory is saved whole: it is small, and has neither state nor files of the whole system.
is_saved_whole() {
	case $1 in
	/usr/local/etc/* | /var/lib/*.d) ;;
	/var/lib* | /var/tmp | /home/* | */bin) return 1 ;;
	/usr/* | /etc/ssl | /etc/ssl/certs | /etc/pki | /etc/pki/tls* | /etc/ca-certificates | /etc/systemd* | /etc/default) return 1 ;;
	/etc | /usr | /var | /opt | /srv | /mnt | /tmp | /root | /home) return 1 ;;
	esac
	find "$1/" | awk 'NR > 500 || /\/(member|pods)$|\.(wal|db)$/ { exit 1 }' && [ "$(du -sk "$1/" | cut -f 1)" -le 16384 ]
}

# Prints what a link leads to: in one step, as a restored host would read it, and in the end.
link_targets() {
	target=$(readlink "$1")
	case $target in /*) target=${target%/} ;; *) target=${1%/*}/${target%/} ;; esac
	(cd -L "${target%/*}/" 2>/dev/null && printf '%s\n' "${PWD%/}/${target##*/}")
	readlink -f "$1"
}

# Prints the paths at which the search starts, on a node.
starting_points() {
	[ -d "$manifest_dir" ] || return 0
	printf '%s\n' "$inputs" "$manifest_dir" "$config_dir/kubeadm-config.yaml" /etc/containerd /etc/crio /etc/containers /etc/docker/daemon.json \
		"$kubelet_config" "$kubelet_kubeconfig" "$runtime_config"
	systemctl show kubelet containerd crio docker cri-docker -p FragmentPath,DropInPaths,EnvironmentFiles,Environment,ExecStart 2>/dev/null | mentioned
}

# Prints the paths on standard input that are configuration, with all that they lead to. What cannot be saved is named
# on standard error, after `unsaved `.
with_references() (
	IFS=$newline seen=$newline next=$(cat)
	set -f
	while [ -n "$next" ]; do
		pending=$next next='' texts=''
		for path in $pending; do
			case $seen in *"$newline$path$newline"*) continue ;; esac
			seen=$seen$path$newline
			if [ ! -e "$path" ] || ! is_configuration "$path"; then continue; fi
			if [ -L "$path" ]; then
				[ ! -d "$path" ] || is_saved_whole "$path" || continue
				next=$next$newline$(link_targets "$path")
			elif [ -d "$path" ]; then
				is_saved_whole "$path" || continue
				next=$next$newline$(find "$path" -mindepth 1 -maxdepth 1)
			elif [ ! -f "$path" ]; then
				continue
			elif [ "$(wc -c <"$path")" -gt $((16 << 20)) ]; then
				echo "unsaved $path, which is larger than 16 MiB" >&2
				continue
			else
				next=$next$newline$(readlink -f "$path")
				# A script may name any file.
				[ "$(head -c 2 "$path")" = '#!' ] || texts=$texts$newline$path
			fi
			printf '%s\n' "$path"
		done
		# shellcheck disable=SC2013,SC2086 # a path a line
		for path in $(grep -l EncryptionConfig $texts /dev/null); do
			! grep -qE '^[^#]*kms"?:' "$path" || echo "unsaved the KMS that $path names: without it, no restore can read the Secrets" >&2
		done
		# shellcheck disable=SC2086 # a path a line
		next=$(printf '%s\n' "$next" && grep -Ih / $texts /dev/null | mentioned)
	done
)
