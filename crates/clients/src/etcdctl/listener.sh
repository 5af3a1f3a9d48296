# shellcheck shell=sh
# Defines `nobody_listens`, which succeeds if no process listens on the port of this host's own etcd. It needs neither
# certificates nor etcdctl, so it works on a reinstalled host. Fails for another host's endpoint. Requires on_host.sh.
: inputs "${endpoint-} ${usual_url-}"

nobody_listens() {
	own=$(setting ETCD_ADVERTISE_CLIENT_URLS)
	port=${endpoint:-${own:-$usual_url}}
	case $port in
	*://127.0.0.1:* | *://localhost:* | "$own") ;;
	*) return 1 ;;
	esac
	port=${port%%,*}
	port=${port%/}
	port=${port##*:}
	case $port in '' | *[!0-9]*) return 1 ;; esac
	[ -r /proc/net/tcp ] || return 1
	port=$(printf %04X "$port")
	# Local address, remote address, and 0A: listening.
	! cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -q ":$port [0-9A-F]*:0000 0A "
}
