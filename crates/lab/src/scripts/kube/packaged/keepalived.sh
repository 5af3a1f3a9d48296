# Installs and starts keepalived on a control plane. The virtual address goes to the host with the lowest number whose
# HAProxy answers.
: inputs "${address-} ${number-} ${port-}"
set -eu
umask 022
DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends keepalived </dev/null

cat >/etc/keepalived/check-api.sh <<END
#!/bin/sh
exec curl --silent --fail --insecure --max-time 4 --output /dev/null https://127.0.0.1:$port/livez
END
chmod 0755 /etc/keepalived/check-api.sh

state=BACKUP
[ "$number" != 1 ] || state=MASTER
cat >/etc/keepalived/keepalived.conf <<END
global_defs {
    script_user root
    enable_script_security
}

vrrp_script api {
    script "/etc/keepalived/check-api.sh"
    interval 5
    fall 6
    rise 2
    weight -20
}

vrrp_instance kubernetes {
    state $state
    interface eth0
    virtual_router_id 64
    priority $((240 - number))
    virtual_ipaddress {
        $address
    }
    track_script {
        api
    }
}
END
systemctl restart keepalived
