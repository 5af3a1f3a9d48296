# shellcheck shell=sh
# Stops and starts etcd, however it is deployed. Requires on_host.sh and listener.sh, and for `restart_pods` container.sh.
#
# A static pod runs while its manifest is in the kubelet's directory. While it is stopped, the manifest and the pod's
# binaries are kept in /var/lib/rrecover, because the kubelet would run a copy in its own directory. Docker only starts
# a container at boot if its restart policy says so.
: inputs "${deployment-} ${kubelet_unit-} ${manifest-} ${pod-} ${stopped_manifest-}"
: inputs "${briefly-} ${grace-} ${restart_pods-} ${unit-}"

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

# Succeeds if etcd is running or about to start.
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

# move_manifest FROM TO: writes TO atomically and only then removes FROM, so a complete copy always exists.
move_manifest() {
	mkdir -p "${2%/*}"
	new=${manifest%/*/*}/.rrecover-etcd.yaml.new
	cp -p -- "$1" "$new"
	mv -- "$new" "$2"
	relabel "$2"
	sync_disks "$2"
	rm -- "$1"
}

# Ends the kubelet if systemd will start it again within ten seconds, as kubeadm's unit has it. So it is back
# even if the run dies. Meanwhile nothing removes the pod's sandbox, so etcd later starts sooner.
pause_kubelet() {
	shown=$(systemctl show -p MainPID -p Restart -p RestartUSec "$kubelet_unit") || return 0
	case $shown in *RestartUSec=10s* | *RestartUSec=[1-9]s*) ;; *) return 0 ;; esac
	case $shown in *Restart=always*) shown=${shown#*MainPID=} && kubelet=${shown%%[!0-9]*} ;; *) return 0 ;; esac
	[ "${kubelet:-0}" = 0 ] || kill "$kubelet" 2>/dev/null || :
}

stop_etcd() {
	if [ "$deployment" = container ]; then
		keep_programs
		docker update --restart=no etcd >/dev/null && docker stop --time=60 etcd >/dev/null
		return
	fi
	if [ -z "$pod" ]; then
		systemctl stop "$unit" >&2
		return
	fi
	[ -z "${briefly-}" ] || pause_kubelet
	keep_programs
	[ ! -f "$manifest" ] || move_manifest "$manifest" "$stopped_manifest"
	wait_for_pod_to_stop
}

# Succeeds if etcd has begun to stop. It logs the signal at once, but may keep its client port open while requests wait
# for a quorum.
is_stopping() {
	etcd_log 2 | grep -qaE 'received (terminated )?signal[;,] shutting down' || nobody_listens
}

# Waits until the pod's etcd has exited, and stops it if the kubelet does not. It is killed $grace seconds after it has
# begun to stop, by default after the kubelet's grace period. Killed any sooner, it might be restarted by the kubelet.
wait_for_pod_to_stop() {
	tries=0 stopping=0
	while process=$(pod_process) && [ -n "$process" ]; do
		if is_stopping; then
			[ $((stopping += 1)) -le $((${grace:-30} * 10)) ] || kill -KILL "$process" 2>/dev/null || :
		elif ! systemctl is-active --quiet "$kubelet_unit"; then
			if [ "${grace:-30}" = 0 ]; then signal=KILL; else signal=TERM; fi
			kill -$signal "$process" 2>/dev/null || :
		elif [ "$tries" = 40 ]; then
			# A kubelet stops no pod until it has reached an API server, as after a reboot without quorum. Once
			# restarted, it does not know the pod, so it cannot start etcd again.
			systemctl restart "$kubelet_unit" >&2 || :
			kill "$process" 2>/dev/null || :
		fi
		[ $((tries += 1)) -le 1200 ] || {
			echo "etcd's pod did not stop (process $process)" >&2
			return 1
		}
		[ "$tries" = 1 ] || sleep 0.1 2>/dev/null || [ $((tries % 10)) != 0 ] || sleep 1
	done
}

# Starts etcd without waiting: without quorum it never reports that it is ready.
start_etcd() {
	if [ "$deployment" = container ]; then
		docker update --restart=always etcd >/dev/null && docker start etcd >/dev/null
		return
	fi
	if [ -z "$pod" ]; then
		systemctl --no-block start "$unit" >&2
		return
	fi
	# A kubelet that is disabled would not start etcd after the next reboot.
	[ "$(systemctl is-enabled "$kubelet_unit")" = enabled ] || systemctl enable --quiet "$kubelet_unit" >&2 || :
	if [ ! -f "$manifest" ]; then
		found=$(find_manifest) || {
			echo "etcd's static pod manifest was not found on this host" >&2
			return 1
		}
		move_manifest "$found" "$manifest"
	fi
	if [ -n "${restart_pods-}" ]; then
		restart_with_kubelet "$restart_pods"
	elif [ -z "$(pod_process)" ]; then
		# This clears its restart back-off of up to five minutes. Running pods are not affected.
		systemctl --no-block restart "$kubelet_unit" >&2
	fi
}
