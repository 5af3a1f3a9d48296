# Prints what an installer sets up on a host, one fact per line, with HOST for its name.
{
	find /etc /opt /root /usr/local /usr/libexec/kubernetes /var/lib/kubelet/*.* \
		\( -name cache -o -name .ansible \) -prune -o -printf '%p %y %m %u:%g\n' 2>/dev/null
	systemctl list-units --state=active --type=timer,service --plain --no-legend | awk '{ print "active", $1 }'
	cut -d : -f 1,7 /etc/passwd | sed 's/^/user /'
	cut -d : -f 1 /etc/group | sed 's/^/group /'
	cat /etc/sysctl.d/*.conf | sed -n 's/ //g; s/^[a-z]/sysctl &/p'
	cat /etc/modules-load.d/*.conf | sed -n 's/^[a-z]/module &/p'
	echo "trusted $(grep -c BEGIN /etc/ssl/certs/ca-certificates.crt)"
} | sed "s/$(hostname)/HOST/g" | sort -u
