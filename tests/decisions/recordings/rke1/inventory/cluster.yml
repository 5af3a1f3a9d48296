nodes:
- address: 10.213.0.11
  hostname_override: node1
  user: rrecover
  role: [etcd]
- address: 10.213.0.12
  hostname_override: node2
  user: rrecover
  role: [etcd]
- address: 10.213.0.13
  hostname_override: node3
  user: rrecover
  role: [etcd]
ssh_key_path: /lab/key
