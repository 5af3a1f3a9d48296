# Starts CRI-O on a host, with Kubespray's paths. PAUSE is the image that holds a pod's namespaces.
mkdir -p /etc/crio /etc/containers
cat >/etc/crio/crio.conf <<END
[crio.api]
listen = "/var/run/crio/crio.sock"

[crio.runtime]
default_runtime = "runc"
conmon = "/usr/libexec/crio/conmon"
conmon_cgroup = "pod"
cgroup_manager = "cgroupfs"

[crio.runtime.runtimes.runc]
runtime_path = "/usr/local/bin/lab-runc"
runtime_type = "oci"
runtime_root = "/run/runc"

[crio.image]
pause_image = "$PAUSE"
END
cat >/etc/containers/storage.conf <<'END'
[storage]
driver = "overlay"
graphroot = "/var/lib/containers/storage"
runroot = "/var/run/containers/storage"
END
echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' >/etc/containers/policy.json
cat >/etc/systemd/system/crio.service <<'END'
[Unit]
Description=Container Runtime Interface for OCI (CRI-O)
After=network-online.target

[Service]
Type=notify
ExecStart=/usr/local/bin/crio
TasksMax=infinity
Restart=on-failure
RestartSec=10

[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl --quiet enable --now crio
