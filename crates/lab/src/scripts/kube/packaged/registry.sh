# Installs Debian's registry, which serves the lab's images read-only. Follows prepare.sh.
: inputs "${mount-}"
mkdir -p /etc/docker/registry
cat >/etc/docker/registry/config.yml <<END
version: 0.1
http:
  addr: :5000
storage:
  filesystem:
    rootdirectory: $mount/registry
  maintenance:
    readonly:
      enabled: true
    uploadpurging:
      enabled: false
END
DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-confold \
    docker-registry </dev/null
curl --silent --show-error --fail --noproxy '*' --retry 30 --retry-delay 1 --retry-connrefused --max-time 10 \
    http://127.0.0.1:5000/v2/
