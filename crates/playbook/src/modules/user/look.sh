# Inspects an account. Reads the desired password hash, without its lock prefix, from standard input. The comparison is
# made here so that no hash leaves the host. Inputs: name, home, and the functions of `survey.sh` and `account_lines.sh`.
# shellcheck disable=SC2154

IFS= read -r wanted_hash || :
account=$(entries passwd "$name")
run account printf '%s\n' "$account"
if [ -r /etc/shadow ]; then
    while IFS=: read -r login hash days; do
        [ "$login" = "$name" ] || continue
        locks=${hash%%[!!]*}
        run shadow printf '%s\n' "$days"
        run locks printf '%s\n' "$locks"
        run 'same password' test "${hash#"$locks"}" = "$wanted_hash"
    done </etc/shadow
fi

account=${account%:*}
run home test -e "${home:-${account##*:}}"
[ "$code" = 0 ] || files /etc/login.defs
