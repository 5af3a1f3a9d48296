kubernetes_version: v1.30.4-rancher1-1
# The hosts have a bridge for pods, and the lab has no images of RKE's add-ons.
network: {plugin: none}
dns: {provider: none}
ingress: {provider: none}
monitoring: {provider: none}
# Debian's Docker may be newer than those that RKE knows.
ignore_docker_version: true
services:
  etcd:
    snapshot: false
    backup_config: {enabled: false}
    extra_args:
      # 64 MiB, so that a full database can be rehearsed.
      quota-backend-bytes: 67108864
  kubelet:
    extra_args:
      oom-score-adj: 0
      image-gc-high-threshold: 100
      eviction-hard: nodefs.available<1%
  kubeproxy:
    extra_args:
      # The kernel's settings belong to the machine.
      conntrack-max-per-core: 0
      conntrack-tcp-timeout-established: 0s
      conntrack-tcp-timeout-close-wait: 0s
      oom-score-adj: 0
