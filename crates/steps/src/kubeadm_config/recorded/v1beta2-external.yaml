apiServer:
  certSANs:
  - kubernetes
  - kubernetes.default
  - kubernetes.default.svc
  - kubernetes.default.svc.cluster.local
  - localhost
  - 127.0.0.1
  - lb-apiserver.kubernetes.local
  - node1
  - 10.213.0.11
  - node2
  - 10.213.0.12
  - node3
  - 10.213.0.13
  extraArgs:
    authorization-mode: Node,RBAC
    bind-address: 0.0.0.0
  timeoutForControlPlane: 5m0s
apiVersion: kubeadm.k8s.io/v1beta2
certificatesDir: /etc/kubernetes/ssl
clusterName: cluster.local
controlPlaneEndpoint: 10.213.0.11:6443
controllerManager:
  extraArgs:
    bind-address: 127.0.0.1
    node-cidr-mask-size: "24"
dns:
  type: CoreDNS
etcd:
  external:
    caFile: /etc/ssl/etcd/ssl/ca.pem
    certFile: /etc/ssl/etcd/ssl/node-node1.pem
    endpoints:
    - https://10.213.0.11:2379
    - https://10.213.0.12:2379
    - https://10.213.0.13:2379
    keyFile: /etc/ssl/etcd/ssl/node-node1-key.pem
imageRepository: k8s.gcr.io
kind: ClusterConfiguration
kubernetesVersion: v1.20.2
networking:
  dnsDomain: cluster.local
  podSubnet: 10.233.64.0/18
  serviceSubnet: 10.233.0.0/18
scheduler:
  extraArgs:
    bind-address: 127.0.0.1
