apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
bootstrapTokens:
- token: "abcdef.0123456789abcdef"
  ttl: 24h0m0s
localAPIEndpoint:
  advertiseAddress: 10.213.0.11
  bindPort: 6443
certificateKey: 0000000000000000000000000000000000000000000000000000000000000000
nodeRegistration:
  name: node1
  criSocket: unix:///var/run/containerd/containerd.sock
  taints:
  - effect: NoSchedule
    key: node-role.kubernetes.io/master
  kubeletExtraArgs:
    node-ip: 10.213.0.11
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
clusterName: cluster.local
kubernetesVersion: v1.20.2
controlPlaneEndpoint: 10.213.0.11:6443
certificatesDir: /etc/kubernetes/ssl
imageRepository: k8s.gcr.io
etcd:
  external:
    endpoints:
    - https://10.213.0.11:2379
    - https://10.213.0.12:2379
    - https://10.213.0.13:2379
    caFile: /etc/ssl/etcd/ssl/ca.pem
    certFile: /etc/ssl/etcd/ssl/node-node1.pem
    keyFile: /etc/ssl/etcd/ssl/node-node1-key.pem
networking:
  dnsDomain: cluster.local
  serviceSubnet: 10.233.0.0/18
  podSubnet: 10.233.64.0/18
apiServer:
  extraArgs:
    authorization-mode: Node,RBAC
    bind-address: 0.0.0.0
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
  timeoutForControlPlane: 5m0s
controllerManager:
  extraArgs:
    node-cidr-mask-size: "24"
    bind-address: 127.0.0.1
scheduler:
  extraArgs:
    bind-address: 127.0.0.1
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: /etc/kubernetes/ssl/ca.crt
authorization:
  mode: Webhook
cgroupDriver: cgroupfs
clusterDomain: cluster.local
clusterDNS:
- 10.233.0.3
rotateCertificates: true
failSwapOn: false
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard:
  memory.available: 50Mi
  nodefs.available: 1%
  imagefs.available: 1%
