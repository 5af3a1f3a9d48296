# shellcheck shell=sh
# Prints the units, processes and files from which the layout of Kubernetes is derived, and writes nothing. Runs after
# script.sh. `files` and `kubeconfigs` have a path or a pattern per line.
: inputs "${files-} ${kubeconfigs-}"

# print_files KIND REGEX PATH...: prints the matching lines in the first 256 KiB of each file, with a single process.
print_files() {
	kind=$1 regex=$2
	shift 2
	for path; do
		shift
		case $path in *[[:cntrl:]]*) ;; *) [ ! -f "$path" ] || set -- "$@" "$path" ;; esac
	done
	[ $# -eq 0 ] || awk -v "kind=$kind" -v "regex=$regex" 'BEGIN {
		for (at = 1; at < ARGC; close(ARGV[at++])) {
			print "== " kind " " ARGV[at]
			for (left = 262144; left > 0 && (getline line <ARGV[at]) > 0; left -= length(line) + 1)
				if (line ~ regex) print "|" substr(line, 1, left)
		}
	}' "$@"
}

section addresses
ip -o address show scope global 2>/dev/null | lines
section hostname
read -r name </proc/sys/kernel/hostname && printf '|%s\n' "$name"

section units
shown=$(timeout 2 systemctl show -p Id,LoadState,ActiveState,MainPID,Environment,EnvironmentFiles,ExecStart \
	kubelet containerd crio docker cri-docker cri-dockerd 2>/dev/null)
mains=' '
set --
while IFS= read -r line; do
	printf '|%s\n' "$line"
	case $line in
	MainPID=*) mains="$mains/proc/${line#*=} " ;;
	EnvironmentFile*) line=${line#*=} && set -- "$@" "${line% (*}" ;;
	esac
done <<END
$shown
END

for process in /proc/[0-9]*; do
	read -r name 2>/dev/null <"$process/comm" || continue
	# shellcheck disable=SC3013 # every shell has -ef
	case $name:$mains in
	# An API server in another network namespace belongs to another cluster.
	kube-apiserver:*) [ "$process/ns/net" -ef /proc/self/ns/net ] || continue ;;
	*" $process "*) ;;
	*) continue ;;
	esac
	section "process $name"
	tr '\0' '\n' 2>/dev/null <"$process/cmdline" | lines
done

section files
IFS='
'
# shellcheck disable=SC2086 # patterns
print_files file ^ "$@" $files
# Keys and tokens stay on the host.
# shellcheck disable=SC2086 # a path a line
print_files kubeconfig '^ *"?(server|certificate-authority-data|client-certificate-data)"? *: *[^ ]*$' $kubeconfigs
section end
