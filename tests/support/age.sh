# shellcheck shell=sh
# age CERTIFICATE KEY CA CA-KEY END: signs a certificate again, as if it had been issued a year ago. END is a time for
# `date`. A certificate that was issued just now is never due for renewal, however short its life.
age() (
	set -eu
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	printf '%s\n' '[ca]' 'default_ca = test' '[test]' "new_certs_dir = $work" "database = $work/index" \
		'rand_serial = yes' 'default_md = sha256' 'policy = any' 'copy_extensions = copyall' \
		'[any]' 'commonName = optional' >"$work/config"
	: >"$work/index"
	openssl x509 -x509toreq -copy_extensions copyall -in "$1" -signkey "$2" -out "$work/request"
	openssl ca -batch -notext -config "$work/config" -cert "$3" -keyfile "$4" -in "$work/request" -out "$work/aged" \
		-startdate "$(date -u -d '1 year ago' +%Y%m%d%H%M%SZ)" -enddate "$(date -u -d "$5" +%Y%m%d%H%M%SZ)"
	cat "$work/aged" >"$1"
)
