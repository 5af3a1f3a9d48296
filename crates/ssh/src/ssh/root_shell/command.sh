# shellcheck shell=sh
# Runs one command as root on the pipes of a relay. Arguments: the relay's PID, its token, and the command line.
pipes=/proc/$1/fd
# The PID may belong to another process by now.
read -r arguments <"/proc/$1/cmdline"
# Before version 4.3, bash reads only up to the first NUL.
case $arguments in *"$2"*) ;; *) grep -qF "$2" "/proc/$1/cmdline" || exit ;; esac
trap 'kill -KILL "$1"' EXIT
for pipe in 0 1 2 5; do [ -p "$pipes/$pipe" ] || exit; done
exec <"$pipes/0" 3>"$pipes/1" 4>"$pipes/2" 5>"$pipes/5"
trap - EXIT
kill -KILL "$1"
# Until it has exited, the relay could take a byte of the input.
while [ -e "$pipes/0" ]; do :; done
# A shell reports a command that a signal has killed, which tells it from an exit code above 128.
said=$({ (eval "exec $3 >&3 2>&4 3>&- 4>&- 5>&-"); echo "$?"; } 2>&1)
status=${said##*[!0-9]}
[ "$said" = "$status" ] || [ "$status" -le 128 ] || status=$((128 - status))
echo "$status" >&5
