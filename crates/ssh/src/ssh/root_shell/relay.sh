# shellcheck shell=sh
# Runs on a command's channel as the login user, and lends the channel's streams to the root shell. It exits as the
# command does.
#
# The inner shell only holds the pipes: 0, 1 and 2 are the channel's, and 5 brings the command's status. It prints the
# token and its PID, and waits until the root shell kills it or the channel is closed. It redirects nothing itself,
# because its descriptors may be opened at any moment.
: "${token:?}"
exec 3>&1 4>&2 2>/dev/null
# shellcheck disable=SC2016 # for the inner shell
status=$(exec sh -c 'echo "$0 $$"; read -r _' "$token" 5>&1 >&3 2>&4)
case $status in
'') kill -KILL $$ ;;
-*) kill "$status" $$ ;;
*) exit "$status" ;;
esac
