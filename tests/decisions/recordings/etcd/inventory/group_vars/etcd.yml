---
etcd_version: v3.6
etcd_compaction_retention: "8"
etcd_metrics: basic
etcd_quota_backend_bytes: "2147483648"
