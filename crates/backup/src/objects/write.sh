# shellcheck shell=sh
# Sends requests to the API server. Standard input has two lines for each: `METHOD PATH`, and the JSON body. PATCH is a
# server-side apply, and MERGE a merge patch without secrets. Prints one line for each: `ok`, or why it was refused. Runs after
# proxy.sh.
#
# `kubectl create` and `replace` would rewrite the annotation of `kubectl apply`, so all requests are raw.

awk 'NR % 2 { print >"requests"; next } { file = NR / 2 ".json"; print >file; close(file) }' || exit
send() {
	case $1 in
	POST) client create --raw "$2" -f "$3" ;;
	PUT) client replace --raw "$2" -f "$3" ;;
	MERGE) client patch --type=merge --field-manager=rrecover -f "$3" --patch "$(cat "$3")" ;;
	PATCH)
		case $2 in *'&dryRun='*) dry_run=server ;; *) dry_run=none ;; esac
		case $2 in *'&force='*) force=true ;; *) force=false ;; esac
		client apply --server-side --field-manager=rrecover --dry-run="$dry_run" --force-conflicts="$force" -f "$3"
		;;
	esac >/dev/null 2>refusal
}
[ ! -S socket ] || send() {
	case $1 in
	PATCH) type=apply-patch+yaml ;;
	MERGE) type=merge-patch+json && set -- PATCH "$2" "$3" ;;
	*) type=json ;;
	esac
	code=$(curl --silent --show-error --globoff --max-time 120 --user-agent rrecover --unix-socket socket --request "$1" \
		--header "Content-Type: application/$type" --data-binary "@$3" --output page --write-out '%{http_code}' \
		"http://localhost$2" 2>refusal)
	case $code in 2*) return ;; esac
	[ -s refusal ] || mv page refusal
	return 1
}
number=0
while read -r method path; do
	number=$((number + 1))
	if send "$method" "$path" "$number.json" </dev/null; then echo ok; else tr '\n' ' ' <refusal && echo; fi
done <requests
