apiVersion: v1
kind: Pod
metadata:
  name: nginx-proxy
  namespace: kube-system
  labels:
    addonmanager.kubernetes.io/mode: Reconcile
    k8s-app: kube-nginx
spec:
  hostNetwork: true
  dnsPolicy: ClusterFirstWithHostNet
  priorityClassName: system-node-critical
  containers:
    - name: nginx-proxy
      image: docker.io/library/nginx:1.22.1
      imagePullPolicy: IfNotPresent
      resources:
        requests:
          cpu: 25m
          memory: 32M
      livenessProbe:
        httpGet:
          path: /healthz
          port: 8081
      readinessProbe:
        httpGet:
          path: /healthz
          port: 8081
      volumeMounts:
        - mountPath: /etc/nginx
          name: etc-nginx
          readOnly: true
  volumes:
    - name: etc-nginx
      hostPath:
        path: /etc/nginx
