# Prepares a host as RKE requires it: Docker runs, and the SSH user may use it. Runs after lab-runc.sh.
mkdir -p /etc/docker
cat >/etc/docker/daemon.json <<'END'
{
  "exec-opts": ["native.cgroupdriver=cgroupfs"],
  "default-runtime": "lab",
  "runtimes": { "lab": { "path": "/usr/local/bin/lab-runc" } }
}
END
getent group docker >/dev/null || groupadd --system docker
usermod --append --groups docker rrecover
systemctl daemon-reload
systemctl --quiet enable --now docker
