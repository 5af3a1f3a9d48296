# What a hardened lab has in addition to the variables of Kubespray's hardening guide.
kubelet_secure_addresses: "localhost link-local {{ kube_pods_subnet }} {{ lab_subnet }}"
# It would be installed from a Helm repository.
kubelet_csr_approver_enabled: false
# The API server starts although no issuer answers.
kube_oidc_auth: true
kube_oidc_url: https://127.0.0.1:5556
kube_oidc_client_id: kubernetes
kube_oidc_ca_file: "{{ kube_cert_dir }}/oidc-ca.pem"
kube_oidc_ca_cert: "{{ lookup('file', '/etc/ssl/certs/ISRG_Root_X1.pem') | b64encode }}"
kubeadm_patches:
  - target: kube-apiserver
    patch: {metadata: {annotations: {example.com/patched: "true"}}}
