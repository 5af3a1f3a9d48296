# Masks the sysctls that Kubespray changes, which belong to this machine's kernel, with files that hold the kernel's
# defaults. Runs on a host before systemd.
for setting in kernel/panic=0 kernel/panic_on_oops=0 kernel/keys/root_maxkeys=1000000 \
    kernel/keys/root_maxbytes=25000000 vm/overcommit_memory=0 vm/panic_on_oom=0 fs/inotify/max_user_instances=128; do
    file=$(mktemp /run/sysctl.XXXXXX)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}" || exit
done
