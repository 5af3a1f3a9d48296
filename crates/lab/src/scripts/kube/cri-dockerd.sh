# Starts Docker and cri-dockerd on a host, with Kubespray's paths. PAUSE is the image that holds a pod's namespaces.
mkdir -p /etc/docker
cat >/etc/docker/daemon.json <<'END'
{
  "exec-opts": ["native.cgroupdriver=cgroupfs"],
  "default-runtime": "lab",
  "runtimes": { "lab": { "path": "/usr/local/bin/lab-runc" } }
}
END
cat >/etc/systemd/system/cri-dockerd.socket <<'END'
[Unit]
Description=CRI Docker Socket for the API
PartOf=cri-dockerd.service

[Socket]
ListenStream=%t/cri-dockerd.sock
SocketMode=0660
SocketGroup=docker

[Install]
WantedBy=sockets.target
END
cat >/etc/systemd/system/cri-dockerd.service <<END
[Unit]
Description=CRI Interface for Docker Application Container Engine
After=network-online.target docker.service
Wants=docker.service
Requires=cri-dockerd.socket

[Service]
Type=notify
ExecStart=/usr/local/bin/cri-dockerd --container-runtime-endpoint unix:///var/run/cri-dockerd.sock \\
  --cni-conf-dir=/etc/cni/net.d --cni-bin-dir=/opt/cni/bin --network-plugin=cni --pod-infra-container-image=$PAUSE
Restart=always
RestartSec=2
Delegate=yes
KillMode=process

[Install]
WantedBy=multi-user.target
END
getent group docker >/dev/null || groupadd --system docker
systemctl daemon-reload
systemctl --quiet enable --now docker cri-dockerd.socket cri-dockerd
