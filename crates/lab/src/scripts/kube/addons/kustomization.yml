# What the lab changes in the add-ons' own manifests.
resources: [kube-proxy.yaml, coredns.yaml, kube-flannel.yml, metrics-server, local-path-storage.yaml]
patches:
  # kube-proxy changes no kernel settings, because all hosts share this machine's kernel.
  - target: {kind: DaemonSet, name: kube-proxy}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/image, value: "localhost/kube-proxy:lab"}
      - {op: add, path: /spec/template/spec/containers/0/securityContext, value: {capabilities: {add: [NET_ADMIN]}}}
  - target: {kind: ConfigMap, name: kube-proxy}
    patch: |
      - op: add
        path: /data/config.conf
        value: |
          apiVersion: kubeproxy.config.k8s.io/v1alpha1
          kind: KubeProxyConfiguration
          clientConnection: {kubeconfig: /var/lib/kube-proxy/kubeconfig.conf}
          clusterCIDR: 10.233.64.0/18
          conntrack: {maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
          iptables: {localhostNodePorts: false}

  # Flannel routes between nodes. On a node, containerd configures the bridge that Flannel's CNI plugin would.
  - target: {kind: DaemonSet, name: kube-flannel-ds}
    patch: |
      - {op: remove, path: /spec/template/spec/initContainers}
      - {op: add, path: /spec/template/spec/containers/0/image, value: "localhost/flanneld:lab"}
      - {op: add, path: /spec/template/spec/containers/0/command, value: [flanneld]}
  - target: {kind: ConfigMap, name: kube-flannel-cfg}
    patch: |
      - {op: add, path: /data/net-conf.json, value: '{"Network": "10.233.64.0/18", "Backend": {"Type": "vxlan"}}'}

  # CoreDNS has the address that Kubespray gives it, and forwards no queries.
  - target: {kind: Deployment, name: coredns}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/image, value: "localhost/coredns:lab"}
      - {op: add, path: /spec/template/spec/containers/0/command, value: [coredns]}
  - target: {kind: Service, name: kube-dns}
    patch: |
      - {op: add, path: /spec/clusterIP, value: 10.233.0.3}
  - target: {kind: ConfigMap, name: coredns}
    patch: |
      - {op: add, path: /data/Corefile, value: ".:53 {\n errors\n health\n ready\n kubernetes cluster.local\n cache 5\n}\n"}

  # Kubelets have self-signed serving certificates, and a lab may have no worker.
  - target: {kind: Deployment, name: metrics-server}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/image, value: "localhost/metrics-server:lab"}
      - {op: add, path: /spec/template/spec/containers/0/command, value: [metrics-server, --kubelet-insecure-tls]}
  - target: {kind: Deployment, name: metrics-server|local-path-provisioner}
    patch: |
      - {op: add, path: /spec/template/spec/tolerations, value: [{key: node-role.kubernetes.io/control-plane}]}

  - target: {kind: Deployment, name: local-path-provisioner}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/image, value: "localhost/local-path-provisioner:lab"}
  - target: {kind: ConfigMap, name: local-path-config}
    patch: |
      - op: add
        path: /data/helperPod.yaml
        value: |
          metadata: {name: helper-pod}
          spec: {containers: [{name: helper-pod, image: "docker.io/library/busybox:1.35.0"}]}
