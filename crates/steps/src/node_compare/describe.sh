# shellcheck shell=sh
# Prints the properties that a node and its peer should share, as lines of `KEYWORD VALUE`, and writes nothing.

# `systemctl list-unit-files` takes a second to find the same links.
for link in /etc/systemd/system/*.wants/* /etc/systemd/system/*.requires/*; do
	case $link in *.service | *.socket | *.timer) [ ! -e "$link" ] || echo "unit ${link##*/}" ;; esac
done

# Ports above these are chosen at random, or belong to a Service.
timeout 10 ss -ltn 2>/dev/null | awk 'NR > 1 { sub(/.*:/, "", $4); if ($4 + 0 < 30000) print "port " $4 }'

pid=$(systemctl show kubelet --property=MainPID | sed 's/.*=//')
tr '\0' '\n' 2>/dev/null <"/proc/$pid/cmdline" | awk '
	sub(/^--?/, "") { printf "\nflag %s", $0; next }
	NR > 1 { printf "=%s", $0 }
	END { print "" }'

if [ "$(timeout 10 firewall-cmd --state 2>/dev/null)" = running ]; then
	echo 'firewall firewalld'
	{ firewall-cmd --get-default-zone && firewall-cmd --get-active-zones | awk '/^[^ ]/ { print $1 }'; } | sort -u | while read -r zone; do
		for kind in ports services protocols; do timeout 10 firewall-cmd "--zone=$zone" "--list-$kind"; done
	done | tr ' ' '\n' | sed -n 's/^./open &/p'
elif status=$(timeout 10 ufw status 2>/dev/null) && [ "${status#Status: active}" != "$status" ]; then
	echo 'firewall ufw'
	printf '%s\n' "$status" | awk '/ALLOW/ { print "open " $1 }'
else
	timeout 10 iptables -w -S INPUT 2>/dev/null | sed -n -e 's/^-P INPUT DROP/firewall iptables/p' \
		-e 's|.* -p \([a-z]*\) .*--dports\{0,1\} \([0-9:,]*\) .*-j ACCEPT|open \2/\1|p'
	timeout 10 nft list chain inet filter input 2>/dev/null | sed -n -e 's/.*policy drop.*/firewall nftables/p' \
		-e 's,.*\(tcp\|udp\) dport \({[^}]*}\|[0-9-]*\).* accept.*,open \2/\1,p'
fi

mode=$(getenforce 2>/dev/null | tr '[:upper:]' '[:lower:]')
echo "selinux ${mode:-disabled}"
! rpm --quiet -q container-selinux 2>/dev/null || echo 'selinux container-selinux'
