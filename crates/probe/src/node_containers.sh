# shellcheck shell=sh
# Prints what the container runtime needs to start a container, and who has stopped one. Writes nothing.
# `runtime_helpers` has the names or paths of binaries, and `pod_probes` a pod and a URL on each line.
: inputs "${command_seconds-} ${pod_images-} ${pod_probes-} ${runtime-} ${runtime_helpers-} ${runtime_socket-}"
: outputs "${helpers-}"

# Sets `helpers` to the path of each of `runtime_helpers`, or to its name if the host has no such file.
find_helpers() {
	helpers=
	for name in $runtime_helpers; do
		found=$name rest=$PATH:/opt/containerd/bin:
		case $name in /*) rest= ;; esac
		while [ -n "$rest" ]; do
			path=${rest%%:*}/$name rest=${rest#*:}
			[ -f "$path" ] || continue
			found=$path
			[ ! -x "$path" ] || break
		done
		helpers="$helpers $found"
	done
}

# lacks WORD IMAGE: prints both unless the runtime has the image. The kubelet's errors may be from before an import.
lacks() {
	if command -v crictl >/dev/null; then
		! command timeout "$command_seconds" crictl --runtime-endpoint "unix://$runtime_socket" inspecti -q "$2" >/dev/null 2>&1 || return 0
	elif [ "$runtime" = containerd ]; then
		! command timeout "$command_seconds" ctr -n k8s.io images list -q 2>/dev/null | sed 's,.*,/&;,' | grep -qF -e "/$2;" -e "@${2##*@};" || return 0
	else
		# Only the sandbox image is named by the error itself.
		[ "$1" = lacks_sandbox ] || return 0
	fi
	printf '|%s %s\n' "$1" "$2"
}

# missing_images ERRORS: prints the sandbox image and the static pods' images that are missing, if the kubelet's errors
# show a failed pull.
missing_images() {
	case $1 in *ErrImage* | *ImagePull*) for image in $pod_images; do lacks lacks_image "$image"; done ;; esac
	case $1 in *CreatePodSandbox*) ;; *) return 0 ;; esac
	image=$(printf '%s\n' "$1" | sed -nE '/CreatePodSandbox/ s,.*((sandbox|pull|pulling) image [\\"]*|docker://)([A-Za-z0-9][^\\" ]*[a-z0-9]).*,\3,p' | tail -n 1)
	[ -z "$image" ] || lacks lacks_sandbox "$image"
}

# Prints `stops NAME COUNT LAST` for each container of the control plane that containerd was asked to stop, COUNT times in
# a row in the same sandbox. LAST is 1 if that includes the newest one. By default, the kubelet logs no failed probe.
stopped_containers() {
	section stops
	stops=$(command timeout "$command_seconds" journalctl -u containerd -u kubelet --since=-30min -n 20000 --no-pager -o cat 2>/dev/null | awk '
		function name_after(key) { return match($0, key "[\\\\\"]*[a-z-]*") ? substr($0, RSTART, RLENGTH) : "" }
		/CreateContainer within sandbox .*returns container id/ {
			parts = split($0, quoted, /\\"/)
			name = name_after("[Nn]ame:")
			sub(/.*[:"]/, "", name)
			if (sandbox[name] != quoted[2] || !(last[name] in stopped)) count[name] = 0
			sandbox[name] = quoted[2]
			last[name] = quoted[parts - 1]
			of[last[name]] = name
		}
		/StopContainer for .* with timeout/ {
			split($0, quoted, /\\"/)
			if ((quoted[2] in of) && !(quoted[2] in stopped)) { stopped[quoted[2]] = 1; count[of[quoted[2]]]++ }
		}
		/"Probe failed" probeType="(Liveness|Startup)"/ {
			name = name_after("containerName=")
			sub(/.*"/, "", name)
			logged[name] = substr($0, index($0, " output=") + 8, 400)
		}
		END {
			for (name in count) if (count[name] && name ~ /^(etcd|kube-(apiserver|controller-manager|scheduler))$/) {
				print "|stops " name " " count[name] " " (last[name] in stopped)
				if (logged[name] ~ /^"/) print "|logged " name " " logged[name]
			}
		}')
	printf '%s\n' "$stops"
	command -v curl >/dev/null || return 0
	printf '%s\n' "$pod_probes" | while read -r pod url; do
		case $stops in *"|stops $pod "*) ;; *) continue ;; esac
		printf '|answer %s %s %s\n' "$pod" "$(curl -q -gks -m 2 -o /dev/null -w '%{http_code}' --url "$url")" "$url"
	done
}
