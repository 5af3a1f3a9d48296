apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUM1ekNDQWMrZ0F3SUJB==
    server: https://10.213.0.11:6443
  name: ""
contexts: null
current-context: ""
kind: Config
preferences: {}
users: null
