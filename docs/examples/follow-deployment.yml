# `backup follow` in a cluster, with the namespace and the Secrets of backup-cronjob.yml. Prefer another cluster than the
# one that is followed: its pods are not restarted while its control plane is down.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: follow
  namespace: rrecover
spec:
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: rrecover-follow }
  template:
    metadata:
      labels: { app: rrecover-follow }
    spec:
      containers:
        - name: follow
          image: registry.example.com/rrecover:latest
          imagePullPolicy: IfNotPresent
          command: [/rrecover, backup, follow]
          args:
            - --inventory=/files/inventory.yml
            - --extra-vars=ansible_ssh_private_key_file=/files/id_ed25519
            - --recipient=$(RECIPIENT)
            - --sign-with=/files/signing
          env:
            - { name: HOME, value: /home }
          envFrom:
            - secretRef: { name: backup }
          volumeMounts:
            - { name: files, mountPath: /files, readOnly: true }
            - { name: files, mountPath: /home/.ssh/known_hosts, subPath: known_hosts, readOnly: true }
            - { name: waiting, mountPath: /tmp }
      volumes:
        - name: files
          secret: { secretName: files, defaultMode: 0400 }
        - name: waiting
          emptyDir: {}
