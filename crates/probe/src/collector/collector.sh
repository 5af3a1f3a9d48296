# shellcheck shell=sh
# Defines the functions that answer a batch of requests. They interpret nothing, and write nothing. Runs after script.sh.
# A request is a line that starts a section, sets `argument` if its function has one, and calls the function.
: inputs "${argument-} ${command_seconds-} ${current-} ${newline-}"

IFS=$newline errors=5
exec 5>/dev/null
# A third of the start of a Go binary is garbage collection.
export GOGC=off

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

# Prints an exit status, and the lines of `output` that are not empty.
print_output() {
	set -f
	# shellcheck disable=SC2086 # lines
	printf '|%s\n' "$1" $output
	set +f
}
capture() {
	output=$(exec "$@" </dev/null 2>&"$errors")
	print_output $?
}
run() { capture timeout "$command_seconds" "$@"; }
run_with_errors() { errors=1 && run "$@" && errors=5; }
# The lines of `argument` are regular expressions for the lines to keep and to drop, and how many lines to read, or 0.
# Prints the last MiB, and 4 KiB of each line.
run_log() {
	output=$(command timeout "$command_seconds" "$@" </dev/null 2>/dev/null | filter=$argument awk '
		BEGIN { split(ENVIRON["filter"], filter, "\n") }
		$0 ~ filter[1] && $0 !~ filter[2] {
			kept[++last] = substr($0, 1, 4096)
			for (bytes += length(kept[last]); bytes > 1048576; kept[first] = "") bytes -= length(kept[++first])
		}
		NR == filter[3] { exit }
		END { while (first < last) print kept[++first] }')
	print_output $?
}

print_paths() { printf '|%s\n' 0 "$@"; }
print_statuses() { capture stat -L -c '%f|%s|%Y|%y|%Z|%W|%d:%i|%u|%U|%G	%n' -- "$@"; }
print_digests() { capture find -H "$@" -prune -size -256 -exec sha256sum {} +; }
# shellcheck disable=SC2086 # lines
print_matching() { capture grep -ls $argument -- "$@"; }
print_units() { timeout 2 systemctl show "--property=$argument" -- "$@" 2>/dev/null | lines; }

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
print_bytes() { for path; do start_file "$path" && head -c "$argument" -- "$path" 2>/dev/null | base64 | lines; done; }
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
