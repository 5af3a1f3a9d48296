# Prometheus rules for `rrecover diagnose --metrics` every five minutes. A `for` of 9 minutes takes two diagnoses.
groups:
  - name: rrecover
    rules:
      - alert: EtcdQuorumLost
        expr: rrecover_etcd_quorum == 0
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.etcd }} etcd has no quorum. Run `rrecover diagnose`.

      - alert: ControlPlaneCritical
        expr: rrecover_severity{severity="critical"} == 1 unless ignoring (severity, etcd) rrecover_etcd_quorum == 0
        labels: {severity: critical}
        annotations:
          summary: The control plane is down, or about to be. Run `rrecover diagnose`.

      - alert: ControlPlaneStateUnknown
        expr: rrecover_severity{severity="unknown"} == 1
        for: 9m
        labels: {severity: critical}
        annotations:
          summary: Too few hosts answer to tell whether the control plane serves.

      - alert: ControlPlaneDegraded
        expr: rrecover_severity{severity="warning"} == 1
        for: 29m
        labels: {severity: warning}
        annotations:
          summary: The control plane serves, but needs attention. Run `rrecover diagnose`.

      - alert: EtcdToleratesNoFailure
        expr: rrecover_etcd_tolerated_failures == 0 and rrecover_etcd_quorum == 1 and rrecover_etcd_voters > 1
        for: 9m
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.etcd }} etcd loses quorum if one more member fails.

      - alert: EtcdQuotaAlmostUsed
        expr: rrecover_etcd_quota_used_ratio > 0.8
        labels: {severity: warning}
        annotations:
          summary: etcd on {{ $labels.host }} uses {{ $value | humanizePercentage }} of its quota. Run `rrecover play maintain-etcd`.

      - alert: CertificateExpiresSoon
        expr: min without (path) (floor(rrecover_certificate_expiry_seconds / 86400) and rrecover_certificate_renewal_due == 1)
        labels: {severity: warning}
        annotations:
          summary: A certificate on {{ $labels.host }} has {{ $value }} days left. Run `rrecover play check-certificates`.

      - alert: BackupTooOld
        expr: rrecover_newest_backup_age_seconds > 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: The newest backup is more than a day old.

      - alert: BackupUnavailable
        expr: rrecover_backup_available == 0
        for: 29m
        labels: {severity: warning}
        annotations:
          summary: The backup store does not answer, or has no usable backup.

      - alert: FollowerStopped
        expr: rrecover_recorded_changes_age_seconds > 60 or time() - rrecover_follow_restorable_timestamp_seconds > 120
        for: 4m
        labels: {severity: warning}
        annotations:
          summary: The latest changes cannot be restored. Check `rrecover backup follow`.

      - alert: RecordedChangesHaveGap
        expr: rrecover_recorded_changes_gaps > 0
        labels: {severity: warning}
        annotations:
          summary: Some moments of the last 24 hours cannot be restored. Run `rrecover backup list`.

      - alert: DiagnosisStale
        expr: time() - rrecover_diagnosis_timestamp_seconds > 15 * 60 or absent_over_time(rrecover_diagnosis_timestamp_seconds[15m])
        labels: {severity: warning}
        annotations:
          summary: There has been no diagnosis for 15 minutes, so the other alerts cannot fire.
