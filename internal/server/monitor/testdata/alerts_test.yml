# In each case, all is well for 19 minutes. Then one alert must fire.
rule_files: [../../../../examples/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="kstorage"}
        values: 1x19 0x20
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="kstorage"}
        values: 1x19 1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageNodeDown"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_ready{job="kstorage"}
        values: 1x19 0x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageNodeNotReady"}', value: 1}]
  - interval: 1m
    input_series:
      - series: up{job="kstorage"}
        values: 1x19 1x20
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="kstorage"}
        values: 1x19 stale
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageNoActiveController"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_quorum_voters_up{job="kstorage"}
        values: 3x19 2x20
      - series: kafka_server_raft_metrics_number_of_voters{job="kstorage"}
        values: 3x19 3x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageVoterDown"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_newactivecontrollerscount{job="kstorage"}
        values: 1x19 1+1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageFrequentFailovers"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="kstorage"}
        values: 0x19 54x20
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="kstorage"}
        values: 1x19 1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstoragePartitionsOffline"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kafka_controller_kafkacontroller_brokerregistrationstate{job="kstorage", broker="4"}
        values: 30x19 10x20
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="kstorage"}
        values: 1x19 1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageBrokerFenced"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_unclean_leader_elections_total{job="kstorage"}
        values: 0x19 1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageUncleanElection"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_requests_total{job="kstorage", error="NONE"}
        values: 0+60x40
      - series: kstorage_requests_total{job="kstorage", error="CLUSTER_AUTHORIZATION_FAILED"}
        values: 0x19 0+60x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageRequestsFail"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_fsync_duration_seconds_bucket{job="kstorage", le="0.1"}
        values: 0+60x19 1140x20
      - series: kstorage_fsync_duration_seconds_bucket{job="kstorage", le="1"}
        values: 0+60x40
      - series: kstorage_fsync_duration_seconds_bucket{job="kstorage", le="+Inf"}
        values: 0+60x40
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageSlowFsync"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_commit_duration_seconds_bucket{job="kstorage", le="0.1"}
        values: 0+60x19 1140x20
      - series: kstorage_commit_duration_seconds_bucket{job="kstorage", le="1"}
        values: 0+60x40
      - series: kstorage_commit_duration_seconds_bucket{job="kstorage", le="+Inf"}
        values: 0+60x40
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageSlowCommits"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_queue_duration_seconds_bucket{job="kstorage", le="0.1"}
        values: 0+60x19 1140x20
      - series: kstorage_queue_duration_seconds_bucket{job="kstorage", le="1"}
        values: 0+60x40
      - series: kstorage_queue_duration_seconds_bucket{job="kstorage", le="+Inf"}
        values: 0+60x40
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageControllerOverloaded"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_certificate_expiry_timestamp_seconds{job="kstorage"}
        values: 1211000x40
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageCertificateExpires"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_disk_wait_seconds{job="kstorage"}
        values: 0.2x19 30+60x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageDiskHangs"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_snapshot_failures_total{job="kstorage"}
        values: 3x19 4+1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageSnapshotFails"}', value: 1}]
  - interval: 1m
    input_series:
      - series: kstorage_cleanup_failures_total{job="kstorage"}
        values: 0x19 1x20
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 39m
        exp_samples: [{labels: '{alertname="KstorageCleanupFails"}', value: 1}]
