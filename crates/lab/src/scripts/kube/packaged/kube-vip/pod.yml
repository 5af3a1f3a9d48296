apiVersion: v1
kind: Pod
metadata:
  name: kube-vip
  namespace: kube-system
spec:
  containers:
  - name: kube-vip
    image: REGISTRY/kube-vip:stand-in
    imagePullPolicy: IfNotPresent
    args:
    - manager
    env:
    - name: address
      value: ADDRESS
    - name: port
      value: "6443"
    - name: vip_interface
      value: eth0
    - name: vip_arp
      value: "true"
    - name: cp_enable
      value: "true"
    - name: cp_namespace
      value: kube-system
    - name: vip_leaderelection
      value: "true"
    - name: vip_leasename
      value: plndr-cp-lock
    securityContext:
      capabilities:
        add:
        - NET_ADMIN
        - NET_RAW
        drop:
        - ALL
    volumeMounts:
    - name: kubeconfig
      mountPath: /etc/kubernetes/admin.conf
  hostAliases:
  - ip: 127.0.0.1
    hostnames:
    - kubernetes
  hostNetwork: true
  volumes:
  - name: kubeconfig
    hostPath:
      path: /etc/kubernetes/KUBECONFIG
