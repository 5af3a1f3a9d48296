# shellcheck shell=sh
# Defines `with_origins`, which passes on the output of node_parts.sh, and adds where its binaries come from and what
# they need. The fields are separated by tabs:
#
#   manager apt|dnf                      the package manager
#   package NAME VERSION held|free PATH  the package that a binary belongs to
#   deleted PATH                         a configuration file of such a package that this host does not have
#   library PATH BINARY                  a shared library of a binary, except those of glibc
#   glibc VERSION PATH                   the newest version of glibc that a binary or library needs

deleted() { grep '^/' | while IFS= read -r file; do [ -e "$file" ] || printf 'deleted\t%s\n' "$file"; done; }

# With a merged /usr, dpkg may know a file by either of its paths.
dpkg_packages() {
	awk 'FNR == NR { other = $0; if (!sub("^/usr", "", other)) other = "/usr" other; path[$0] = path[other] = $0; next }
		$0 in path { name = FILENAME; sub(".*/", "", name); sub("(:.*)?[.]list$", "", name); all[name] = all[name] "\t" path[$0] }
		END { for (name in all) print name all[name] }' - /var/lib/dpkg/info/*.list | sort | while IFS='	' read -r name paths; do
		# shellcheck disable=SC2016 # dpkg-query fills them in
		state=$(dpkg-query -W -f '${Version}\t${db:Status-Want}\n' "$name" | sed -n '1{s/hold$/held/; s/install$/free/; p;}')
		printf '%s\n' "$paths" | tr '\t' '\n' | while IFS= read -r path; do printf 'package\t%s\t%s\t%s\n' "$name" "$state" "$path"; done
		[ ! -f "/var/lib/dpkg/info/$name.conffiles" ] || deleted <"/var/lib/dpkg/info/$name.conffiles"
	done
}

dnf_configuration() { cat /etc/dnf/plugins/versionlock.list /etc/dnf/versionlock.toml /etc/dnf/dnf.conf /etc/yum.repos.d/*.repo 2>/dev/null; }

# dnf_holds NAME: succeeds if a package is locked, or excluded as in kubeadm's documentation.
dnf_holds() (
	! dnf_configuration | grep -qE "^$1-[0-9]|^name = \"$1\"" || exit 0
	dnf_configuration | sed -n 's/^exclude[a-z]* *=//p' | tr -s ', ' '\n' | while read -r pattern; do
		# shellcheck disable=SC2254 # a pattern
		case $1 in $pattern) echo held ;; esac
	done | grep -q .
)

rpm_packages() {
	while IFS= read -r path; do
		found=$(rpm -qf --qf '%{NAME}\t%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n' "$path" 2>/dev/null) || continue
		found=$(printf '%s\n' "$found" | head -n 1) state=free
		! dnf_holds "${found%%	*}" || state=held
		printf 'package\t%s\t%s\t%s\n' "$found" "$state" "$path"
		rpm -qc "${found%%	*}" | deleted
	done
}

# `ldd -v` lists the libraries of a binary, and then the symbol versions that the binary and each library need.
libraries() {
	while IFS= read -r path; do printf 'of %s\n' "$path" && ldd -v "$path" 2>/dev/null; done | awk '
		function is_glibc(path) { return path ~ /\/(ld-|lib(c|m|dl|rt|pthread|resolv|util|anl)[.-])[^\/]*$/ }
		function number(version,    part) { split(version, part, "."); return part[1] * 1000 + part[2] }
		/^of / { binary = substr($0, 4) }
		$2 == "=>" && $3 ~ /^\// && !is_glibc($3) { print "library\t" $3 "\t" binary }
		/^\t\/.*:$/ { file = substr($0, 2, length($0) - 2) }
		match($0, /\(GLIBC_[0-9.]+\)/) && !is_glibc(file) {
			version = substr($0, RSTART + 7, RLENGTH - 8)
			if (number(version) > number(newest[file])) newest[file] = version
		}
		END { for (file in newest) print "glibc\t" newest[file] "\t" file }'
}

with_origins() (
	parts=$(cat)
	printf '%s\n' "$parts"
	programs=$(printf '%s\n' "$parts" | sed -n 's/^program	//p' | sort -u)
	[ -n "$programs" ] || exit 0
	if command -v apt-get >/dev/null && [ -s /var/lib/dpkg/status ]; then
		printf 'manager\tapt\n' && printf '%s\n' "$programs" | dpkg_packages
	elif command -v dnf >/dev/null; then
		printf 'manager\tdnf\n' && printf '%s\n' "$programs" | rpm_packages
	fi
	printf '%s\n' "$programs" | libraries
)
