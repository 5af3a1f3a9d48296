# shellcheck shell=sh
# Defines the functions that answer a batch of requests. They interpret nothing, and write nothing. A request is a line
# that starts a section, sets `argument` if its function has one, and calls the function. Most of a probe's time goes
# into starting processes, so the shell does what it can itself.
: inputs "${argument-} ${ca-} ${certificate-} ${command_seconds-} ${is_parallel-} ${key_in-} ${of_process-} ${input-}"

newline='
'
IFS=$newline is_parallel=
exec 3>&1 8>/dev/null
# A third of the start of a Go binary is garbage collection, and it starts threads for each processor.
export GOGC=off GOMAXPROCS=1 ETCDCTL_API=3

# Starts a section on a new line, because the preceding file or log may lack a final newline.
section() {
	current=$1 errors=8
	[ -n "$is_parallel" ] || printf '\n== %s\n' "$1"
}

# with_paths TEST FUNCTION PATH...: calls the function once, with all paths that pass the test.
with_paths() {
	condition=$1 action=$2 paths=
	shift 2
	for path; do
		case $path in *[[:cntrl:]]*) ;; *) ! test "$condition" "$path" || paths=$paths$path$newline ;; esac
	done
	set -f
	# shellcheck disable=SC2086 # a path a line
	[ -z "$paths" ] || "$action" $paths
	set +f
}

# Prints an exit status, and the lines of `output` that are not empty. Parallel requests are the stages of a pipeline, in
# which each waits for a line from the one before it prints.
print_output() {
	[ -z "$is_parallel" ] || { read -r _ || exit; printf '\n== %s\n' "$current"; }
	set -f
	# shellcheck disable=SC2086 # lines
	printf '|%s\n' "$1" $output
	set +f
}
run() {
	output=$("$@" </dev/null 2>&"$errors" 3>&- 7>&-)
	print_output $?
}
# Joins each indented line to the one before, and leaves out what is indented below a line that matches `argument`. The
# last line is the exit status.
run_folded() {
	output=$({ "$@" </dev/null 2>&1 3>&- 7>&-; printf '\n%s\n' $?; } | awk -v "regex=$argument" '
		{ match($0, /^ */) }
		depth && RLENGTH > depth { next }
		{ depth = $0 ~ regex ? RLENGTH : 0; printf "%s%s", RLENGTH ? "" : "\n", substr($0, RLENGTH + 1) }')
	print_output $?
}
# The lines of `argument` are regular expressions for the lines to keep and to drop, and how many lines to read, or 0.
# Prints the last MiB, and 4 KiB of each line.
run_log() {
	"$@" </dev/null 2>&"$errors" 3>&- 7>&- | filter=$argument awk '
		BEGIN { split(ENVIRON["filter"], filter, "\n"); print "|0" }
		$0 != "" && $0 ~ filter[1] && $0 !~ filter[2] {
			kept[++last] = substr($0, 1, 4096)
			for (bytes += length(kept[last]); bytes > 1048576; kept[first] = "") bytes -= length(kept[++first])
		}
		NR == filter[3] { exit }
		END { while (first < last) print "|" kept[++first] }'
}

# These give a command what must not leave the host, or appear in its arguments.
with_input() { printf %s "$input" | "$@"; }
with_proxy() {
	# shellcheck disable=SC2046,SC2163 # lines
	set -f && export $(tr '\0' '\n' <"/proc/$of_process/environ" | grep -iE '^(https|no)_proxy=') GOGC && "$@"
}
# `ca` and `certificate` are the descriptors 5 and 6. The input is the key that the file `key_in` embeds.
with_identity() {
	if [ -z "$key_in" ]; then "$@"; else embedded client-key "$key_in" | "$@"; fi 5<<-CA 6<<-END
		$ca
	CA
		$certificate
	END
}

print_user() { while IFS='	' read -r name _ effective _; do [ "$name" != Uid: ] || echo "|$effective"; done </proc/self/status; }
print_paths() { printf '|%s\n' 0 "$@"; }
print_statuses() { run exec stat -L -c '%f|%s|%Y|%y|%Z|%W|%d:%i|%u|%U|%G	%n' -- "$@"; }
print_digests() { run exec find -H "$@" -prune -size -256 -exec sha256sum {} +; }
# shellcheck disable=SC2086 # lines
print_matching() { run exec grep -ls $argument -- "$@"; }
print_matches() { run exec grep -aHosE "$argument" -- "$@"; }
print_logins() { run exec timeout "$command_seconds" getent passwd root "${SUDO_USER:-${DOAS_USER:-root}}"; }
# An empty line ends each unit.
print_units() {
	output=$(exec timeout "$command_seconds" systemctl show "--property=$argument" -- "$@" 2>/dev/null)
	printf '|%s\n' $?
	while printf '|%s\n' "${output%%"$newline"*}"; do
		case $output in *"$newline"*) output=${output#*"$newline"} ;; *) break ;; esac
	done
}

# The other functions print a section for each file.
start_file() { printf '== %s %s\n' "$current" "$1"; }
print_first_lines() {
	for path; do
		line=
		{ IFS= read -r line <"$path" || [ -n "$line" ]; } 2>/dev/null && start_file "$path" && printf '|%s\n' "$line"
	done
}
print_directories() {
	for path; do cd -P "$path" 2>/dev/null && start_file "$path" && printf '|%s\n' "$PWD"; done
	cd / || :
}
print_bytes() { for path; do start_file "$path" && run exec od -An -v -tx1 -N "$argument" -- "$path"; done; }
# Prints the SHA-256 of each text that the sed script in `argument` prints.
print_secret_digests() {
	for path; do
		start_file "$path"
		sed -n "$argument" "$path" | while read -r secret; do printf '|' && printf %s "$secret" | sha256sum; done
	done
}
print_binaries() {
	for name; do
		start_file "$name"
		IFS=:
		for path in $PATH; do
			[ ! -f "$path/$name" ] || if [ -x "$path/$name" ]; then printf '|x %s\n' "$path/$name"; else printf '|- %s\n' "$path/$name"; fi
		done
		IFS=$newline
	done
}

# Of the first 256 KiB of each file, prints the certificates and public keys, and the lines that match `argument`. No
# other PEM block leaves the host.
filter_lines() {
	awk -v "section=$current" -v "regex=$argument" 'BEGIN {
		for (at = 1; at < ARGC; close(ARGV[at++])) {
			print "== " section " " ARGV[at]
			block = ""
			for (left = 262144; left > 0 && (getline line <ARGV[at]) > 0; left -= length(line) + 1) {
				if (line ~ /^-----BEGIN /) block = line ~ /CERTIFICATE|PUBLIC KEY/ ? "public" : "private"
				if (block == "public" || (block == "" && line ~ regex)) print "|" substr(line, 1, left)
				if (line ~ /^-----END /) block = ""
			}
		}
	}' "$@" 2>/dev/null
}
# mawk exits at the first read error, which must not hide the other files.
print_lines() { filter_lines "$@" || for path; do filter_lines "$path"; done; }
