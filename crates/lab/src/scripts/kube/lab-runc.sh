# Installs a runc wrapper before the container runtime starts. Lab hosts are containers themselves, so the wrapper
# removes from each container's configuration what a nested container may not set. Of all devices, a privileged one gets
# only /dev/kmsg, which a kubelet reads.
cat >/usr/local/bin/lab-runc <<'END'
#!/bin/sh
before=''
for word; do
	case $before in
	--bundle | -b)
		[ ! -f "$word/config.json" ] || perl -0pi -e 's/("oomScoreAdj":\s*)-\d+/${1}0/;
			s/[{]"allow":true,"access":"rwm"[}]/{"allow":true,"type":"c","major":1,"minor":11,"access":"r"}/;
			s/("hugepageLimits":\s*\[).*?\]/$1]/s' "$word/config.json"
		;;
	esac
	before=$word
done
exec runc "$@"
END
chmod 0755 /usr/local/bin/lab-runc
# containerd came with the other programs.
rm -rf /etc/containerd /etc/systemd/system/containerd.service /usr/local/bin/ctr /usr/local/bin/containerd*
