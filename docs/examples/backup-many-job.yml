# One backup of each of many clusters, ten at a time, with the namespace and the Secrets of backup-cronjob.yml. Leave
# RRECOVER_BACKUP_CLUSTER out of the Secret `backup`.
#
# The claim `clusters` holds the directories 0, 1, 2, …, which may be links. Each is an inventory, with a file
# `rrecover-backup.cfg` that has RRECOVER_BACKUP_CLUSTER=NAME. `kubectl describe job` lists the numbers that failed.
apiVersion: batch/v1
kind: Job
metadata:
  name: backup-many
  namespace: rrecover
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 10
  # One cluster that fails does not stop the others (Kubernetes 1.29 or later).
  backoffLimitPerIndex: 1
  template:
    spec:
      restartPolicy: Never
      activeDeadlineSeconds: 21600
      containers:
        - name: backup
          image: registry.example.com/rrecover:latest
          imagePullPolicy: IfNotPresent
          command: [/rrecover, backup, create]
          args:
            - --inventory=/clusters/$(JOB_COMPLETION_INDEX)
            - --extra-vars=ansible_ssh_private_key_file=/files/id_ed25519
            - --recipient=$(RECIPIENT)
            - --sign-with=/files/signing
          env:
            - { name: HOME, value: /home }
          envFrom:
            - secretRef: { name: backup }
          volumeMounts:
            - { name: clusters, mountPath: /clusters, readOnly: true }
            - { name: files, mountPath: /files, readOnly: true }
            - { name: files, mountPath: /home/.ssh/known_hosts, subPath: known_hosts, readOnly: true }
      volumes:
        - name: clusters
          persistentVolumeClaim: { claimName: clusters }
        - name: files
          secret: { secretName: files, defaultMode: 0400 }
