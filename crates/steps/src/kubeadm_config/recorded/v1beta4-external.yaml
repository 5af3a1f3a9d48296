apiServer:
  certSANs:
  - kubernetes
  - 10.0.0.1
  extraArgs:
  - name: authorization-mode
    value: Node,RBAC
apiVersion: kubeadm.k8s.io/v1beta4
caCertificateValidityPeriod: 87600h0m0s
certificateValidityPeriod: 8760h0m0s
certificatesDir: /etc/kubernetes/ssl
clusterName: cluster.local
controlPlaneEndpoint: '[fd00::1]:6443'
controllerManager: {}
dns: {}
encryptionAlgorithm: RSA-2048
etcd:
  external:
    caFile: /etc/ssl/etcd/ssl/ca.pem
    certFile: /etc/ssl/etcd/ssl/node-node1.pem
    endpoints:
    - https://[fd00::1]:2379
    - https://[fd00::2]:2379
    keyFile: /etc/ssl/etcd/ssl/node-node1-key.pem
kind: ClusterConfiguration
kubernetesVersion: v1.31.4
networking:
  dnsDomain: cluster.local
proxy: {}
scheduler: {}
