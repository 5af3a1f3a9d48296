apiVersion: apps/v1
kind: Deployment
metadata:
  name: workload
  namespace: default
spec:
  replicas: 2
  selector:
    matchLabels:
      app: workload
  template:
    metadata:
      labels:
        app: workload
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: workload
          image: docker.io/library/busybox:1.35.0
          imagePullPolicy: IfNotPresent
          command: ["/bin/busybox", "httpd", "-f", "-p", "8080"]
          readinessProbe:
            tcpSocket:
              port: 8080
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: workload
  namespace: default
spec:
  minAvailable: 1
  selector:
    matchLabels:
      app: workload
