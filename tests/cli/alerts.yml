# Unit tests of the example alert rules, for `promtool test rules`.
rule_files: [../../docs/examples/rrecover-alerts.yml]
tests:
  - name: a healthy single member with a short-lived certificate
    input_series:
      - {series: 'rrecover_severity{severity="ok"}', values: 1x60}
      - {series: 'rrecover_etcd_quorum{etcd="main"}', values: 1x60}
      - {series: 'rrecover_etcd_tolerated_failures{etcd="main"}', values: 0x60}
      - {series: 'rrecover_etcd_voters{etcd="main"}', values: 1x60}
      - {series: 'rrecover_certificate_expiry_seconds{host="node1",path="a"}', values: 864000x60}
      - {series: 'rrecover_certificate_renewal_due{host="node1",path="a"}', values: 0x60}
      - {series: 'rrecover_etcd_quota_used_ratio', values: 0.5x60}
      - {series: 'rrecover_backup_available', values: 1x60}
      - {series: 'rrecover_newest_backup_age_seconds', values: 3600x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: []
  - name: lost quorum pages once
    input_series:
      - {series: 'rrecover_severity{severity="critical"}', values: 1x60}
      - {series: 'rrecover_etcd_quorum{etcd="main"}', values: 0x60}
      - {series: 'rrecover_etcd_tolerated_failures{etcd="main"}', values: 0x60}
      - {series: 'rrecover_etcd_voters{etcd="main"}', values: 3x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="EtcdQuorumLost"}', value: 1}
  - name: another critical state
    input_series:
      - {series: 'rrecover_severity{severity="critical"}', values: 1x60}
      - {series: 'rrecover_etcd_quorum{etcd="main"}', values: 1x60}
      - {series: 'rrecover_etcd_tolerated_failures{etcd="main"}', values: 1x60}
      - {series: 'rrecover_etcd_voters{etcd="main"}', values: 3x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="ControlPlaneCritical"}', value: 1}
  - name: one member is down
    input_series:
      - {series: 'rrecover_severity{severity="warning"}', values: 1x60}
      - {series: 'rrecover_etcd_quorum{etcd="main"}', values: 1x60}
      - {series: 'rrecover_etcd_tolerated_failures{etcd="main"}', values: 0x60}
      - {series: 'rrecover_etcd_voters{etcd="main"}', values: 3x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="EtcdToleratesNoFailure"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ControlPlaneDegraded"}', value: 1}
          - {labels: '{alertname="EtcdToleratesNoFailure"}', value: 1}
  - name: nothing answers
    input_series:
      - {series: 'rrecover_severity{severity="unknown"}', values: 1x60}
      - {series: 'rrecover_backup_available', values: 0x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="BackupUnavailable"}', value: 1}
          - {labels: '{alertname="ControlPlaneStateUnknown"}', value: 1}
  - name: maintenance is due
    input_series:
      - {series: 'rrecover_certificate_expiry_seconds{host="node1",path="a"}', values: 864000x60}
      - {series: 'rrecover_certificate_renewal_due{host="node1",path="a"}', values: 1x60}
      - {series: 'rrecover_certificate_expiry_seconds{host="node1",path="b"}', values: 1728000x60}
      - {series: 'rrecover_certificate_renewal_due{host="node1",path="b"}', values: 1x60}
      - {series: 'rrecover_etcd_quota_used_ratio', values: 0.9x60}
      - {series: 'rrecover_newest_backup_age_seconds', values: 90000x60}
      - {series: rrecover_diagnosis_timestamp_seconds, values: 0+60x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="BackupTooOld"}', value: 1}
          - {labels: '{alertname="CertificateExpiresSoon"}', value: 1}
          - {labels: '{alertname="EtcdQuotaAlmostUsed"}', value: 1}
    alert_rule_test:
      - alertname: CertificateExpiresSoon
        eval_time: 1m
        exp_alerts:
          - exp_labels: {host: node1, severity: warning}
            exp_annotations:
              summary: A certificate on node1 has 10 days left. Run `rrecover play check-certificates`.
  - name: the timer has stopped
    input_series:
      - {series: 'rrecover_diagnosis_timestamp_seconds', values: 0x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DiagnosisStale"}', value: 1}
  - name: the file is gone
    input_series:
      - {series: 'rrecover_diagnosis_timestamp_seconds', values: 0 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="DiagnosisStale"}', value: 1}
  - name: the follower is dead, and has left a gap before
    input_series:
      - {series: 'rrecover_diagnosis_timestamp_seconds', values: 0+60x60}
      - {series: 'rrecover_recorded_changes_age_seconds', values: 3+60x60}
      - {series: 'rrecover_recorded_changes_gaps', values: 1x60}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FollowerStopped"}', value: 1}
          - {labels: '{alertname="RecordedChangesHaveGap"}', value: 1}
