# shellcheck shell=sh
# Sets up etcd's user and permissions, and leaves etcd enabled and stopped. Binaries and certificates are already
# copied; the caller prepends lines that write the configuration and units, and set `units`.
: inputs "${units-}"

useradd --system --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin etcd
chown -R root:root /usr/local/bin
chmod 0755 /usr/local/bin/*
chown -R etcd:root /etc/ssl/etcd
chmod 0700 /etc/ssl/etcd /etc/ssl/etcd/ssl
chmod 0640 /etc/ssl/etcd/ssl/*
systemctl daemon-reload
for unit in $units; do
	chmod 0640 "/etc/$unit.env"
	install -d -o etcd -g root -m 0700 "/var/lib/$unit"
	systemctl --quiet enable "$unit"
done
