# shellcheck shell=sh
# Moves etcd into a container, as with Kubespray's `etcd_deployment_type: docker`. Runs after install-member.sh on a
# host that has Docker's files. `member` is the member's name.
: inputs "${member-} ${units-}"

getent group docker >/dev/null || groupadd --system docker
systemctl daemon-reload
systemctl --quiet enable --now docker
image=quay.io/coreos/etcd:v$(etcd --version | sed -n 's/^etcd Version: *//p')
# Debian's are linked with the system's libraries.
libraries=$(ldd /usr/local/bin/etcd* 2>/dev/null | grep -o '/[^ ]*\.so[^ ]*' | sort -u)
# shellcheck disable=SC2086 # paths without blanks
tar -C / -chf - usr/local/bin $libraries 2>/dev/null | docker import - "$image" >/dev/null
rm /usr/local/bin/etcd
for unit in $units; do
	name=$member${unit#etcd}
	cat >"/usr/local/bin/$unit" <<-END
		#!/bin/bash
		/usr/bin/docker run \\
		  --restart=on-failure:5 \\
		  --env-file=/etc/$unit.env \\
		  --net=host \\
		  -v /etc/ssl/certs:/etc/ssl/certs:ro \\
		  -v /etc/ssl/etcd/ssl:/etc/ssl/etcd/ssl:ro \\
		  -v /var/lib/$unit:/var/lib/$unit:rw \\
		  --name=$name \\
		  $image \\
		  /usr/local/bin/etcd \\
		  "\$@"
	END
	chmod 0750 "/usr/local/bin/$unit"
	cat >"/etc/systemd/system/$unit.service" <<-END
		[Unit]
		Description=$unit in a container
		Wants=docker.socket
		After=docker.service

		[Service]
		User=root
		PermissionsStartOnly=true
		EnvironmentFile=-/etc/$unit.env
		ExecStart=/usr/local/bin/$unit
		ExecStartPre=-/usr/bin/docker rm -f $name
		ExecStop=/usr/bin/docker stop $name
		Restart=always
		RestartSec=15s
		TimeoutStartSec=30s

		[Install]
		WantedBy=multi-user.target
	END
done
systemctl daemon-reload
