# shellcheck shell=sh
# Stops and starts etcd, whichever way it is run. Stands behind on_host.sh.
#
# A static pod runs while its manifest is in the kubelet's directory. Out of it, the manifest and the
# pod's programs are kept in /var/lib/rrecover: never beside it, where it would be run. Docker starts a container
# after a boot only while it is told to.
: inputs "${deployment-} ${kept_programs-} ${kubelet_unit-} ${manifest-} ${pod-} ${programs-} ${stopped_manifest-}"
: inputs "${unit-}"

# The service's main process; empty or 0 when there is none.
etcd_process() {
	if [ -n "$pod" ]; then
		pod_process
	elif [ "$deployment" = container ]; then
		docker inspect --format '{{.State.Pid}}' etcd
	else
		systemctl show -p MainPID "$unit" 2>/dev/null | sed 's/^MainPID=//'
	fi
}

# Whether it runs or is about to.
etcd_is_on() {
	if [ -n "$pod" ]; then
		[ -f "$manifest" ] || [ -n "$(pod_process)" ]
		return
	fi
	if [ "$deployment" = container ]; then
		[ "$(docker inspect --format '{{or .State.Running .State.Restarting}}' etcd)" = true ]
		return
	fi
	case $(systemctl is-active "$unit" 2>/dev/null || :) in
	active | activating | reloading) return 0 ;;
	*) return 1 ;;
	esac
}

# move_manifest FROM TO: nobody ever sees half of it, and it is never in no place.
move_manifest() {
	mkdir -p "${2%/*}"
	new=${manifest%/*/*}/.rrecover-etcd.yaml.new
	cp -p -- "$1" "$new"
	mv -- "$new" "$2"
	relabel "$2"
	sync_disks "$2"
	rm -- "$1"
}

# The programs of a pod that ends: from then on nothing keeps its image on the host.
keep_programs() {
	case $programs in '' | "$kept_programs") return 0 ;; esac
	mkdir -p "$kept_programs"
	chmod 0700 "${kept_programs%/*}" "$kept_programs"
	# What the image lacks may have been brought here from another host.
	for program in etcd etcdctl etcdutl; do
		[ ! -f "$programs/$program" ] || cp -fL -- "$programs/$program" "$kept_programs/"
	done
}

stop_etcd() {
	if [ "$deployment" = container ]; then
		docker update --restart=no etcd >/dev/null && docker stop --time=60 etcd >/dev/null
		return
	fi
	if [ -z "$pod" ]; then
		systemctl stop "$unit" >&2
		return
	fi
	keep_programs
	[ ! -f "$manifest" ] || move_manifest "$manifest" "$stopped_manifest"
	tries=0
	while process=$(pod_process) && [ -n "$process" ]; do
		# Without a kubelet nobody ends it, and nobody starts it again.
		systemctl is-active --quiet "$kubelet_unit" || kill "$process" 2>/dev/null || :
		[ "$tries" -lt 120 ] || {
			echo "the kubelet does not end etcd's pod (process $process)" >&2
			return 1
		}
		sleep 1
		tries=$((tries + 1))
	done
}

# Does not wait for it: without a quorum etcd never says that it has started.
start_etcd() {
	if [ "$deployment" = container ]; then
		docker update --restart=always etcd >/dev/null && docker start etcd >/dev/null
		return
	fi
	if [ -z "$pod" ]; then
		systemctl --no-block start "$unit" >&2
		return
	fi
	if [ ! -f "$manifest" ]; then
		found=$(find_manifest) || {
			echo "there is no manifest of etcd's pod on this host" >&2
			return 1
		}
		move_manifest "$found" "$manifest"
	fi
	# A kubelet that started it several times waits up to five minutes with the next time; one that was
	# just started itself does not. Pods go on meanwhile.
	[ -n "$(pod_process)" ] || systemctl --no-block restart "$kubelet_unit" >&2
}
