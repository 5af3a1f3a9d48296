# What the lab changes in Kubespray's sample inventory.

# Files and images come from this machine.
kube_image_repo: "{{ lab_mirror }}"
gcr_image_repo: "{{ lab_mirror }}"
github_image_repo: "{{ lab_mirror }}"
docker_image_repo: "{{ lab_mirror }}"
quay_image_repo: "{{ lab_mirror }}"
github_url: "http://{{ lab_mirror }}"
dl_k8s_io_url: "http://{{ lab_mirror }}"
storage_googleapis_url: "http://{{ lab_mirror }}"
get_helm_url: "http://{{ lab_mirror }}"
containerd_registries_mirrors:
  - prefix: "{{ lab_mirror }}"
    server: "http://{{ lab_mirror }}"
    mirrors: [{host: "http://{{ lab_mirror }}", capabilities: [pull, resolve]}]
image_command_tool: crictl

# Hosts are containers.
kubelet_fail_cgroup_v1: false
kubeadm_ignore_preflight_errors: [SystemVerification]
containerd_base_runtime_spec_rlimit_nofile: 16384
containerd_extra_runtime_args: {restrict_oom_score_adj: true}
kubelet_config_extra_args: {oomScoreAdj: 0}

# No add-ons.
kube_network_plugin: cni
dns_mode: none
enable_nodelocaldns: false
kube_proxy_remove: true

auto_renew_certificates: true
