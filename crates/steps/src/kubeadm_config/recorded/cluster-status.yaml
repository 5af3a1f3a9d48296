apiEndpoints:
  node1:
    advertiseAddress: 10.213.0.11
    bindPort: 6443
  node2:
    advertiseAddress: 10.213.0.12
    bindPort: 6443
  node3:
    advertiseAddress: 10.213.0.13
    bindPort: 6443
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterStatus
