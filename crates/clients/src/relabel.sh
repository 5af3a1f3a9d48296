# shellcheck shell=sh
# relabel PATH...: sets the SELinux label that the policy has for each path. A new file inherits the label of its
# directory, and keeps it when it is moved, so a confined service may not be allowed to read it.
relabel() {
	! command -v restorecon >/dev/null || restorecon "$@" >&2 || :
}
