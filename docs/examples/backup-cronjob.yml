# Takes backups from inside the cluster, if there is no separate machine. The store must be outside the cluster:
# a cluster cannot be restored from itself.
#
#   rrecover inventory --list --yaml -i inventory/mycluster >inventory.yml
#   kubectl create namespace rrecover
#   kubectl -n rrecover create secret generic backup --from-env-file=backup.env
#   kubectl -n rrecover create secret generic files --from-file=inventory.yml --from-file=signing \
#     --from-file=id_ed25519 --from-file=known_hosts
#   kubectl apply -f backup-cronjob.yml
#
# `backup.env` has RECIPIENT=age1…, RRECOVER_BACKUP_STORE=s3://…, RRECOVER_BACKUP_CLUSTER=… and AWS_…. The SSH key
# opens the hosts to whoever can read secrets of this namespace. Before Kubernetes 1.21 it is batch/v1beta1.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: backup
  namespace: rrecover
spec:
  schedule: "0 */6 * * *"
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 1
      activeDeadlineSeconds: 21600
      template:
        spec:
          restartPolicy: Never
          containers:
            - name: backup
              # The image that `make dist` builds, pushed to your registry: see docs/install.md.
              image: registry.example.com/rrecover:latest
              imagePullPolicy: IfNotPresent
              command: [/rrecover, backup, create]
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
          volumes:
            - name: files
              secret: { secretName: files, defaultMode: 0400 }
