# Prometheus alerts for kstorage controllers. Each cluster is one scrape job whose name begins with "kstorage".
groups:
  - name: kstorage
    rules:
      - alert: KstorageNodeDown
        expr: up{job=~"kstorage.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
      - alert: KstorageNodeNotReady
        expr: kstorage_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its /readyz says why."
      - alert: KstorageNoActiveController
        expr: >-
          count by (job) (up{job=~"kstorage.*"})
          unless sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "There is no active controller. A majority of the voters must run."
      - alert: KstorageVoterDown
        expr: kstorage_quorum_voters_up < {__name__=~"kafka_server_raft_?metrics_number_of_voters"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A voter does not fetch. The log of {{ $labels.instance }} names it."
      - alert: KstorageFrequentFailovers
        expr: max by (job) (increase(kafka_controller_kafkacontroller_newactivecontrollerscount[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "The active controller changes often. Check disks and network."
      - alert: KstoragePartitionsOffline
        expr: >-
          kafka_controller_kafkacontroller_offlinepartitionscount > 0
          and kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader."
      - alert: KstorageBrokerFenced
        expr: >-
          kafka_controller_kafkacontroller_brokerregistrationstate == 10
          and ignoring (broker) kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.broker }} is fenced. The log of the active controller says why."
      - alert: KstorageUncleanElection
        expr: increase(kstorage_unclean_leader_elections_total[30m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica that may lack records became leader. See the log of {{ $labels.instance }}."
      - alert: KstorageRequestsFail
        expr: rate(kstorage_requests_total{error=~".*_FAILED|UNKNOWN_SERVER_ERROR|REQUEST_TIMED_OUT"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.api }} fails with {{ $labels.error }} on {{ $labels.instance }}."
      - alert: KstorageDiskHangs
        expr: kstorage_disk_wait_seconds >= 5
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs. The node may neither store nor serve records."
      - alert: KstorageSnapshotFails
        expr: increase(kstorage_snapshot_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write a snapshot. Free space: the node stops when its disk is full."
      - alert: KstorageCleanupFails
        expr: increase(kstorage_cleanup_failures_total[2h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot delete old files, or finish a downgrade. Its log says why."
      - alert: KstorageSlowFsync
        expr: histogram_quantile(0.99, rate(kstorage_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."
      - alert: KstorageSlowCommits
        expr: histogram_quantile(0.99, rate(kstorage_commit_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits are slow. Check the disks of the voters, and the network."
      - alert: KstorageControllerOverloaded
        expr: histogram_quantile(0.99, rate(kstorage_queue_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests queue up on {{ $labels.instance }}."
      - alert: KstorageCertificateExpires
        expr: kstorage_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} ({{ $labels.of }}) expires within 14 days."
