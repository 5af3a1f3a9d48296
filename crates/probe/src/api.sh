# shellcheck shell=sh
# Asks this host's API server for its readiness and the cluster's objects, and writes nothing. Runs after api_client.sh.
# `system_path`, `nodes_path` and `component_paths` are API paths. The API server reaches `etcd_urls` with the files
# `etcd_ca`, `etcd_certificate` and `etcd_key`.
: inputs "${answer-} ${component_paths-} ${config-} ${found-} ${health-} ${kubeconfig-} ${kubectl-} ${nodes_path-} ${old_client-}"
: inputs "${patience-} ${server-} ${server_unit-} ${system_path-} ${etcd_urls-} ${etcd_ca-} ${etcd_certificate-} ${etcd_key-}"

csr_template='{{range .items}}{{if not .status.conditions}}pending{{"\n"}}{{end}}{{end}}'
pending_csrs() {
	table=$(request 1 '/apis/certificates.k8s.io/v1/certificatesigningrequests?includeObject=None&pretty=true' -f \
		-H 'Accept: application/json;as=Table;g=meta.k8s.io;v=v1') || { ask get csr -o go-template="$csr_template"; return; }
	printf '%s\n' "$table" | sed -n 's/^ *"Pending"$/pending/p'
}

# refused ERROR: prints kubectl's error. Then tries kubeadm's second kubeconfig, which does not depend on RBAC objects.
refused() {
	case $1 in '' | *refused* | *imeout* | *deadline*) return ;; esac
	section admin_error
	printf '%s\n' "$1" | tail -n 1 | lines
	[ -f "$config/super-admin.conf" ] && [ "$kubeconfig" != "$config/super-admin.conf" ] || return
	section super_admin
	other=$(ask --kubeconfig "$config/super-admin.conf" get configmap kubeadm-config --namespace kube-system -o name)
	show "$?" "$other"
}

# shellcheck disable=SC2016 # the template's own variables
webhook_template='{{range .items}}{{$it := .}}{{range .webhooks}}{{if eq .failurePolicy "Fail"}}{{.name}}{{"\t"}}'\
'{{$it.kind}}/{{$it.metadata.name}}{{"\n"}}{{end}}{{end}}{{end}}'
# admit RESOURCE OBJECT: sends a write through authorization and admission. `dryRun` keeps it from being stored.
admit() {
	set -- "/api/v1/namespaces/default/$1?dryRun=All" '{"apiVersion":"v1","metadata":{"generateName":"rrecover-probe-"},'"$2}"
	request 1 "$1" -f -H 'Content-Type: application/json' -d "$2" || echo "$2" | ask create --raw "$1" -f -
}

# Many webhooks see only pods, and many policies deny this one, so of a pod only a failed webhook call counts.
dry_run() {
	# The controller manager may create ServiceAccounts, but no ConfigMaps.
	kind=ConfigMap resource=configmaps
	[ "$kubeconfig" != "$config/controller-manager.conf" ] || kind=ServiceAccount resource=serviceaccounts
	section write
	if written=$(admit $resource "\"kind\":\"$kind\""); then
		written=$(admit pods '"kind":"Pod","spec":{"containers":[{"name":"probe","image":"probe"}]}')
		case $written in *'failed calling webhook'*) ;; *) echo '|0' && return ;; esac
	fi
	show 1 "$written"
	section webhooks
	ask get validatingwebhookconfigurations,mutatingwebhookconfigurations -o go-template="$webhook_template" | lines
}

# Succeeds if one of the API server's members says that it has no leader, and each of the others says so too, or is down.
etcd_has_no_leader() {
	leaderless=
	for url in $etcd_urls; do
		metrics=$(curl -q -gfs -m 1 --cacert "$etcd_ca" --cert "$etcd_certificate" --key "$etcd_key" --url "$url/metrics")
		case $?:$metrics in
		0:*'etcd_server_has_leader 0'*) leaderless=yes ;;
		7:*) ;;
		*) return 1 ;;
		esac
	done
	[ -n "$leaderless" ]
}

# Without quorum, the check `etcd` takes two seconds or repeats an outdated result, and reads hang. So if the checks and
# a read are not done at once, etcd itself is asked. `etcd-readiness` only repeats that check.
readiness() {
	set -- "/$health?verbose&exclude=etcd-readiness"
	checks=$(request 0.25 "$1 $system_path" -w '<end>')
	case $?:$checks in
	0:*'[+]'*) printf '%s\n' "${checks%%<end>*}" && return ;;
	28:*'[-]etcd'*) printf '%s\n' "${checks%%<end>*}" && return ;;
	28:*)
		etcd_has_no_leader && checks=$(request 1 "$1&exclude=etcd") &&
			case $checks in *'[+]'*) printf '%s\n' "$checks" '[-]etcd has no leader' && return ;; esac
		;;
	esac
	checks=$(request $((patience - 1)) "$1")
	case $?:$checks in
	28:*) return 1 ;;
	0:*'[+]'*) printf '%s\n' "$checks" ;;
	*) ask get --raw "$1" </dev/null ;;
	esac
}

# Asks for all objects at once. If that fails, asks one by one to find out why.
# shellcheck disable=SC2086 # paths without spaces
list_objects() {
	set -- "$nodes_path"
	[ -n "$old_client" ] || set -- "$@" $component_paths
	! get_all "$system_path" "$@" || return 0
	get "$system_path" || refused "$answer"
	for path; do
		get "$path" && continue
		[ -n "$old_client" ] || { section unlisted && printf '%s\n' "${answer:-no answer in time}" | tail -n 1 | cut -c 1-200 | lines; }
		return
	done
}

api_facts() {
	if ! find_client; then
		[ -n "$found" ] || return 0
		section api
		printf '|1\n|no admin.conf or no kubectl is here to ask it with\n'
		section admin_error
		if [ -z "$kubeconfig" ]; then echo '|the host has no admin.conf'; else echo '|the host has no kubectl'; fi
		return
	fi
	section kubectl
	# shellcheck disable=SC2086 # several words
	case $server_unit$kubeconfig in "$config"/*admin.conf | /root/*) printf '|%s\n' "$(command -v kubectl)" --kubeconfig "$kubeconfig" $server ;; esac
	section server_kubectl
	# shellcheck disable=SC2086 # several words
	[ -z "$server_unit" ] || { set -- $kubectl && printf '|%s\n' "$(command -v "$1")" ${2-} --kubeconfig "$kubeconfig" $server; }
	section api
	ready=$(readiness)
	show "$?" "$ready"
	# Skips further requests if the API server did not answer or has no etcd: each of them would hang.
	case $ready in
	*'[-]etcd'*) ;;
	*'[+]'*)
		section asked_at
		date '+|%s'
		list_objects
		section token_keys
		request 1 /openid/v1/jwks -f | lines
		section csrs
		csrs=$(pending_csrs) &&
			{ echo '|listed'; printf '%s\n' "$csrs" | lines; }
		[ -n "$old_client" ] || dry_run
		;;
	*) refused "$ready" ;;
	esac
}
