# Cases for `promtool test rules`: each alert stays quiet, and then fires. A series has one value per minute.
# alerts.deploy.test.ts runs them against a copy of the rules without descriptions, so that the cases need not repeat those.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: KeelsonMemberDown fires for a member that is down, but not for one that restarts or belongs to another job
    interval: 1m
    input_series:
      - series: 'up{job="keelson", instance="a"}'
        values: 0x10
      - series: 'up{job="keelson", instance="b"}'
        values: 1x5 0 0 0 0 1
      - series: 'up{job="etcd", instance="c"}'
        values: 0x10
    alert_rule_test:
      - { alertname: KeelsonMemberDown, eval_time: 4m, exp_alerts: [] }
      - alertname: KeelsonMemberDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "a is not responding to Prometheus."

  - name: KeelsonMajorityDown fires when two of three members in a namespace are down, but not one
    interval: 1m
    input_series:
      - series: 'up{job="keelson", instance="a", namespace="prod"}'
        values: 0x10
      - series: 'up{job="keelson", instance="b", namespace="prod"}'
        values: 1x4 0x5
      - series: 'up{job="keelson", instance="c", namespace="prod"}'
        values: 1x10
      - series: 'up{job="keelson", instance="d", namespace="test"}'
        values: 1x10
      - series: 'up{job="keelson", instance="e", namespace="test"}'
        values: 1x10
    alert_rule_test:
      - { alertname: KeelsonMajorityDown, eval_time: 4m, exp_alerts: [] }
      - alertname: KeelsonMajorityDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: keelson, namespace: prod, severity: critical }
            exp_annotations:
              summary: "At least half of the members of keelson are not responding to Prometheus."

  - name: KeelsonNoLeader fires for a member without a leader, but not during a brief election
    interval: 1m
    input_series:
      - series: 'etcd_server_has_leader{job="keelson", instance="a"}'
        values: 1 0 1 0 0
      - series: 'etcd_server_has_leader{job="keelson", instance="b"}'
        values: 1 0 1 1 1
    alert_rule_test:
      - { alertname: KeelsonNoLeader, eval_time: 1m, exp_alerts: [] }
      - alertname: KeelsonNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: critical }
            exp_annotations:
              summary: "a has no leader, so it serves no writes and no linearizable reads. If the other members have a leader, stop this member until it can reach them, because it can delay calls from Go clients."

  - name: KeelsonPeerUnreachable fires for a peer that has disconnected
    interval: 1m
    input_series:
      - series: 'etcd_network_known_peers{job="keelson", instance="a", Remote="b0"}'
        values: 1x12
      - series: 'etcd_network_known_peers{job="keelson", instance="a", Remote="c0"}'
        values: 1x12
      - series: 'etcd_network_active_peers{job="keelson", instance="a", Remote="b0"}'
        values: 1x12
      - series: 'etcd_network_active_peers{job="keelson", instance="a", Remote="c0"}'
        values: 1x5 0x6
    alert_rule_test:
      - { alertname: KeelsonPeerUnreachable, eval_time: 10m, exp_alerts: [] }
      - alertname: KeelsonPeerUnreachable
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, Remote: c0, severity: warning }
            exp_annotations:
              summary: "a has no connection to member c0."

  - name: KeelsonFrequentElections fires for an election per minute, but not for a rolling restart
    interval: 1m
    input_series:
      - series: 'etcd_server_leader_changes_seen_total{job="keelson", instance="a"}'
        values: 0x10 1+1x4 5x20 6+1x10
      - series: 'etcd_server_leader_changes_seen_total{job="keelson", instance="b"}'
        values: 0x10 1+1x4 5x20 6+1x10
    alert_rule_test:
      - { alertname: KeelsonFrequentElections, eval_time: 20m, exp_alerts: [] }
      - alertname: KeelsonFrequentElections
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: keelson, severity: warning }
            exp_annotations:
              summary: "The leader of keelson changed more than 6 times in 15 minutes."

  - name: KeelsonFailingRequests fires for server errors, but not for client errors or streams
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="keelson", instance="a", grpc_type="unary", grpc_code="OK"}'
        values: 0+90x20
      - series: 'grpc_server_handled_total{job="keelson", instance="a", grpc_type="unary", grpc_code="Unavailable"}'
        values: 0+10x20
      - series: 'grpc_server_handled_total{job="keelson", instance="b", grpc_type="unary", grpc_code="Unavailable"}'
        values: 0+2x20
      - series: 'grpc_server_handled_total{job="keelson", instance="b", grpc_type="unary", grpc_code="PermissionDenied"}'
        values: 0+90x20
      - series: 'grpc_server_handled_total{job="keelson", instance="b", grpc_type="bidi_stream", grpc_code="Unavailable"}'
        values: 0+90x20
    alert_rule_test:
      - { alertname: KeelsonFailingRequests, eval_time: 9m, exp_alerts: [] }
      - alertname: KeelsonFailingRequests
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "a fails more than 5 % of its requests."

  - name: KeelsonSlowDisk fires if 5 % of syncs are slow, but not 0.5 %
    interval: 1m
    input_series:
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="a", le="0.128"}'
        values: 0+950x20
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="a", le="0.512"}'
        values: 0+1000x20
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="a", le="+Inf"}'
        values: 0+1000x20
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="b", le="0.128"}'
        values: 0+995x20
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="b", le="0.512"}'
        values: 0+1000x20
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="keelson", instance="b", le="+Inf"}'
        values: 0+1000x20
    alert_rule_test:
      - { alertname: KeelsonSlowDisk, eval_time: 9m, exp_alerts: [] }
      - alertname: KeelsonSlowDisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "a has a 99th percentile WAL fsync latency above 250 ms."

  - name: KeelsonSlowPeer fires if 5 % of round trips are slow, but not 0.5 %
    interval: 1m
    input_series:
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="b0", le="0.1024"}'
        values: 0+950x20
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="b0", le="0.4096"}'
        values: 0+1000x20
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="b0", le="+Inf"}'
        values: 0+1000x20
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="c0", le="0.1024"}'
        values: 0+995x20
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="c0", le="0.4096"}'
        values: 0+1000x20
      - series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="keelson", instance="a", To="c0", le="+Inf"}'
        values: 0+1000x20
    alert_rule_test:
      - { alertname: KeelsonSlowPeer, eval_time: 9m, exp_alerts: [] }
      - alertname: KeelsonSlowPeer
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, To: b0, severity: warning }
            exp_annotations:
              summary: "a has a 99th percentile round-trip time above 200 ms to member b0."

  - name: the quota and memory alerts fire at 81 % usage, but not at 79 %
    interval: 1m
    input_series:
      - series: 'keelson_quota_used_ratio{job="keelson", instance="a"}'
        values: 0.79x14 0.81x15
      - series: 'keelson_key_memory_used_ratio{job="keelson", instance="a"}'
        values: 0.79x14 0.81x15
    alert_rule_test:
      - { alertname: KeelsonQuotaAlmostFull, eval_time: 14m, exp_alerts: [] }
      - alertname: KeelsonQuotaAlmostFull
        eval_time: 26m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "The store of a exceeds 80 % of its quota."
      - { alertname: KeelsonMemoryAlmostFull, eval_time: 14m, exp_alerts: [] }
      - alertname: KeelsonMemoryAlmostFull
        eval_time: 26m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "The keys of a exceed 80 % of the key memory limit."

  - name: KeelsonDiskAlmostFull fires at 19 % free space, but not at 21 % or if the quota still fits
    interval: 1m
    input_series:
      - { series: 'keelson_disk_free_bytes{job="keelson", instance="a"}', values: 21e7x5 19e7x5 }
      - { series: 'keelson_disk_total_bytes{job="keelson", instance="a"}', values: 1e9x11 }
      - { series: 'etcd_server_quota_backend_bytes{job="keelson", instance="a"}', values: 2e9x11 }
      - { series: 'keelson_disk_free_bytes{job="keelson", instance="large"}', values: 1e11x11 }
      - { series: 'keelson_disk_total_bytes{job="keelson", instance="large"}', values: 1e12x11 }
      - { series: 'etcd_server_quota_backend_bytes{job="keelson", instance="large"}', values: 2e9x11 }
    alert_rule_test:
      - { alertname: KeelsonDiskAlmostFull, eval_time: 5m, exp_alerts: [] }
      - alertname: KeelsonDiskAlmostFull
        eval_time: 9m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "The data volume of a has less than 20 % free space."

  - name: KeelsonNoSpace fires once for a NOSPACE alarm that all members report
    interval: 1m
    input_series:
      - series: 'etcd_debugging_server_alarms{job="keelson", instance="a", server_id="b0", alarm_type="NOSPACE"}'
        values: _ _ 1
      - series: 'etcd_debugging_server_alarms{job="keelson", instance="b", server_id="b0", alarm_type="NOSPACE"}'
        values: _ _ 1
      - series: 'etcd_debugging_server_alarms{job="keelson", instance="a", server_id="c0", alarm_type="CORRUPT"}'
        values: 1 1 1
    alert_rule_test:
      - { alertname: KeelsonNoSpace, eval_time: 1m, exp_alerts: [] }
      - alertname: KeelsonNoSpace
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: keelson, server_id: b0, severity: critical }
            exp_annotations:
              summary: "Member b0 of keelson is out of space. If its disk is full, enlarge the volume. Otherwise, delete keys and compact, or raise the quota or memory limit."

  - name: KeelsonCorrupt fires only for the CORRUPT alarm
    interval: 1m
    input_series:
      - series: 'etcd_debugging_server_alarms{job="keelson", instance="a", server_id="c0", alarm_type="CORRUPT"}'
        values: _ _ 1
      - series: 'etcd_debugging_server_alarms{job="keelson", instance="a", server_id="b0", alarm_type="NOSPACE"}'
        values: 1 1 1
    alert_rule_test:
      - { alertname: KeelsonCorrupt, eval_time: 1m, exp_alerts: [] }
      - alertname: KeelsonCorrupt
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: keelson, server_id: c0, severity: critical }
            exp_annotations:
              summary: "The members of keelson have different data. The alarm names member c0."

  - name: KeelsonCertificateExpiring fires 14 days before a certificate expires
    interval: 1m
    input_series:
      - series: 'keelson_certificate_expiry_timestamp_seconds{job="keelson", instance="a", file="a.crt"}'
        values: 1209900x10
    alert_rule_test:
      - { alertname: KeelsonCertificateExpiring, eval_time: 4m, exp_alerts: [] }
      - alertname: KeelsonCertificateExpiring
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, file: a.crt, severity: warning }
            exp_annotations:
              summary: "The certificate in a.crt on a expires in less than 14 days."

  - name: KeelsonMemberBehind fires for a member that applies half of the writes, but not for one that lags by 3 minutes
    interval: 1m
    input_series:
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="a"}'
        values: 1000+100x40
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="b"}'
        values: 700+100x40
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="c"}'
        values: 1000+50x40
    alert_rule_test:
      - { alertname: KeelsonMemberBehind, eval_time: 25m, exp_alerts: [] }
      - alertname: KeelsonMemberBehind
        eval_time: 26m
        exp_alerts:
          - exp_labels: { job: keelson, instance: c, severity: warning }
            exp_annotations:
              summary: "c has been more than 5 minutes behind another member for 15 minutes."

  - name: KeelsonMemberBehind ignores an idle cluster, a restore, and the clusters of other jobs and namespaces
    interval: 1m
    input_series:
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", namespace="idle", instance="a"}'
        values: 5x40
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", namespace="idle", instance="b"}'
        values: 5x40
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", namespace="restored", instance="a"}'
        values: 9000x9 100+10x30
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", namespace="restored", instance="lost"}'
        values: 9000x9
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson-busy", namespace="idle", instance="a"}'
        values: 1000+100x40
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="a"}'
        values: 1000+100x40
    alert_rule_test:
      - { alertname: KeelsonMemberBehind, eval_time: 15m, exp_alerts: [] }
      - { alertname: KeelsonMemberBehind, eval_time: 19m, exp_alerts: [] }
      - { alertname: KeelsonMemberBehind, eval_time: 26m, exp_alerts: [] }
      - { alertname: KeelsonMemberBehind, eval_time: 40m, exp_alerts: [] }

  - name: KeelsonMemberBehind tolerates missed scrapes, of the lagging member and of the others
    interval: 1m
    input_series:
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="a"}'
        values: 1000+100x8 stale 2000+100x8 stale 3000+100x8 stale
      - series: 'etcd_debugging_mvcc_current_revision{job="keelson", instance="c"}'
        values: 5x8 stale 5x8 stale 5x8 stale
    alert_rule_test:
      - alertname: KeelsonMemberBehind
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: keelson, instance: c, severity: warning }
            exp_annotations:
              summary: "c has been more than 5 minutes behind another member for 15 minutes."

  - name: clusters that differ only in the cluster label are not merged
    interval: 1m
    input_series:
      - series: 'etcd_debugging_mvcc_current_revision{cluster="x", job="keelson", instance="a"}'
        values: 1000+100x30
      - series: 'etcd_debugging_mvcc_current_revision{cluster="y", job="keelson", instance="b"}'
        values: 5x30
      - series: 'keelson_cluster_info{cluster="x", job="keelson", instance="a", cluster_id="1"}'
        values: 1x30
      - series: 'keelson_cluster_info{cluster="y", job="keelson", instance="b", cluster_id="2"}'
        values: 1x30
      - series: 'up{cluster="x", job="keelson", instance="a"}'
        values: 1x30
      - series: 'up{cluster="y", job="keelson", instance="b"}'
        values: 0x30
      - series: 'kube_cronjob_status_last_successful_time{cluster="x", namespace="n", cronjob="keelson-backup"}'
        values: 0+60x900
      - series: 'kube_cronjob_status_last_successful_time{cluster="y", namespace="n", cronjob="keelson-backup"}'
        values: 60x900
    alert_rule_test:
      - { alertname: KeelsonMemberBehind, eval_time: 30m, exp_alerts: [] }
      - { alertname: KeelsonSeveralClusters, eval_time: 30m, exp_alerts: [] }
      - alertname: KeelsonMajorityDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { cluster: "y", job: keelson, severity: critical }
            exp_annotations:
              summary: "At least half of the members of keelson are not responding to Prometheus."
      - alertname: KeelsonBackupsStopped
        eval_time: 14h
        exp_alerts:
          - exp_labels: { cluster: "y", namespace: n, cronjob: keelson-backup, severity: warning }
            exp_annotations:
              summary: "The CronJob keelson-backup has not succeeded for more than 12 hours."

  - name: a catch-up overrun fires for half an hour
    interval: 1m
    input_series:
      - series: 'keelson_catch_up_overruns_total{job="keelson", instance="a", limit="size"}'
        values: 0x15 1x40
    alert_rule_test:
      - { alertname: KeelsonCatchUpOverrun, eval_time: 15m, exp_alerts: [] }
      - alertname: KeelsonCatchUpOverrun
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, limit: size, severity: warning }
            exp_annotations:
              summary: "A follower of a needs another snapshot, because the writes during its catch-up exceeded the log's size limit."
      - { alertname: KeelsonCatchUpOverrun, eval_time: 50m, exp_alerts: [] }

  - name: KeelsonRefusingConnections fires only for recently rejected connections
    interval: 1m
    input_series:
      - series: 'keelson_refused_connections_total{job="keelson", instance="a"}'
        values: 7x15 8
    alert_rule_test:
      - { alertname: KeelsonRefusingConnections, eval_time: 15m, exp_alerts: [] }
      - alertname: KeelsonRefusingConnections
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "a is rejecting connections because it has reached its open file limit."

  - name: KeelsonMembersGone fires only if all members stay absent from service discovery
    interval: 1m
    input_series:
      - series: 'up{job="keelson", instance="a", namespace="prod"}'
        values: 1 1 stale _ 1x5 stale
      - series: 'up{job="keelson", instance="b", namespace="test"}'
        values: 1 1 stale
      - series: 'up{job="keelson", instance="c", namespace="test"}'
        values: 1x20
    alert_rule_test:
      - { alertname: KeelsonMembersGone, eval_time: 9m, exp_alerts: [] }
      - alertname: KeelsonMembersGone
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: keelson, namespace: prod, severity: critical }
            exp_annotations:
              summary: "Prometheus no longer finds any member of keelson."

  - name: KeelsonBackupsStopped fires for failing or suspended backups, but not for weekly or unrelated ones
    interval: 1m
    input_series:
      - series: 'kube_cronjob_created{namespace="n", cronjob="failing-keelson-backup"}'
        values: 0x900
      - series: 'kube_cronjob_status_last_successful_time{namespace="n", cronjob="failing-keelson-backup"}'
        values: 60x900
      - series: 'kube_cronjob_status_last_schedule_time{namespace="n", cronjob="failing-keelson-backup"}'
        values: 600x900
      - series: 'kube_cronjob_next_schedule_time{namespace="n", cronjob="failing-keelson-backup"}'
        values: 604800x900
      - series: 'kube_cronjob_created{namespace="n", cronjob="never-keelson-backup"}'
        values: 0x900
      - series: 'kube_cronjob_status_last_schedule_time{namespace="n", cronjob="never-keelson-backup"}'
        values: 600x900
      - series: 'kube_cronjob_next_schedule_time{namespace="n", cronjob="never-keelson-backup"}'
        values: 604800x900
      - series: 'kube_cronjob_status_last_successful_time{namespace="n", cronjob="suspended-backup"}'
        values: 60x900
      - series: 'kube_cronjob_status_last_schedule_time{namespace="n", cronjob="suspended-backup"}'
        values: 0x900
      - series: 'up{job="keelson/suspended", namespace="n", instance="a"}'
        values: 1 stale
      - series: 'kube_cronjob_created{namespace="n", cronjob="weekly-keelson-backup"}'
        values: 0x900
      - series: 'kube_cronjob_status_last_successful_time{namespace="n", cronjob="weekly-keelson-backup"}'
        values: 60x900
      - series: 'kube_cronjob_status_last_schedule_time{namespace="n", cronjob="weekly-keelson-backup"}'
        values: 30x900
      - series: 'kube_cronjob_next_schedule_time{namespace="n", cronjob="weekly-keelson-backup"}'
        values: 604800x900
      - series: 'kube_cronjob_created{namespace="n", cronjob="new-keelson-backup"}'
        values: 0x900
      - series: 'kube_cronjob_next_schedule_time{namespace="n", cronjob="new-keelson-backup"}'
        values: 604800x900
      - series: 'kube_cronjob_status_last_successful_time{namespace="n", cronjob="postgres-backup"}'
        values: 60x900
    alert_rule_test:
      - { alertname: KeelsonBackupsStopped, eval_time: 13h, exp_alerts: [] }
      - alertname: KeelsonBackupsStopped
        eval_time: 14h
        exp_alerts:
          - exp_labels: { namespace: n, cronjob: failing-keelson-backup, severity: warning }
            exp_annotations:
              summary: "The CronJob failing-keelson-backup has not succeeded for more than 12 hours."
          - exp_labels: { namespace: n, cronjob: never-keelson-backup, severity: warning }
            exp_annotations:
              summary: "The CronJob never-keelson-backup has not succeeded for more than 12 hours."
          - exp_labels: { namespace: n, cronjob: suspended-backup, severity: warning }
            exp_annotations:
              summary: "The CronJob suspended-backup has not succeeded for more than 12 hours."

  - name: the cluster conflict alerts fire for two cluster IDs in one namespace
    interval: 1m
    input_series:
      - series: 'keelson_cluster_info{job="keelson", namespace="prod", instance="a", cluster_id="1"}'
        values: 1x10
      - series: 'keelson_cluster_info{job="keelson", namespace="prod", instance="b", cluster_id="2"}'
        values: 1x10
      - series: 'keelson_cluster_info{job="keelson", namespace="test", instance="c", cluster_id="3"}'
        values: 1x10
      - series: 'keelson_cluster_info{job="keelson", namespace="test", instance="d", cluster_id="3"}'
        values: 1x10
      - series: 'keelson_cluster_conflict{job="keelson", instance="a"}'
        values: 0x10
      - series: 'keelson_cluster_conflict{job="keelson", instance="b"}'
        values: 0x5 1x4
    alert_rule_test:
      - { alertname: KeelsonSeveralClusters, eval_time: 5m, exp_alerts: [] }
      - { alertname: KeelsonClusterConflict, eval_time: 5m, exp_alerts: [] }
      - alertname: KeelsonSeveralClusters
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: keelson, namespace: prod, severity: critical }
            exp_annotations:
              summary: "The members of keelson belong to different clusters."
      - alertname: KeelsonClusterConflict
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: keelson, instance: b, severity: critical }
            exp_annotations:
              summary: "b is in conflict with a second cluster."

  - name: KeelsonMemberRepaired fires while a member has recent corruption repairs
    interval: 1m
    input_series:
      - series: 'keelson_recent_repairs{job="keelson", instance="a"}'
        values: 0 1 2 0
    alert_rule_test:
      - { alertname: KeelsonMemberRepaired, eval_time: 0m, exp_alerts: [] }
      - alertname: KeelsonMemberRepaired
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "a was replaced because of corruption, 2 of at most 3 times in 24 hours."
      - { alertname: KeelsonMemberRepaired, eval_time: 3m, exp_alerts: [] }

  - name: KeelsonMembershipRepaired fires even in the first sample, but not for a compaction or a scrape gap
    interval: 1m
    input_series:
      - series: 'keelson_repairs_total{job="keelson", instance="a", kind="dead-voter"}'
        values: 0x69 1x20 stale _x9 1x100
      - series: 'keelson_repairs_total{job="keelson", instance="a", kind="compaction"}'
        values: 0+1x200
      - series: 'keelson_repairs_total{job="keelson", instance="b", kind="member-replaced"}'
        values: _x70 1x130
    alert_rule_test:
      - { alertname: KeelsonMembershipRepaired, eval_time: 65m, exp_alerts: [] }
      - alertname: KeelsonMembershipRepaired
        eval_time: 75m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, kind: dead-voter, severity: warning }
            exp_annotations:
              summary: "a changed the membership in an automatic repair of kind dead-voter."
          - exp_labels: { job: keelson, instance: b, kind: member-replaced, severity: warning }
            exp_annotations:
              summary: "b changed the membership in an automatic repair of kind member-replaced."
      - { alertname: KeelsonMembershipRepaired, eval_time: 158m, exp_alerts: [] }

  - name: the join alerts fire for blocked members and long waits with changing causes, but not for short waits
    interval: 1m
    input_series:
      - series: 'keelson_member_waiting{job="keelson", instance="a", cause="forked"}'
        values: 0 1x14
      - series: 'keelson_member_waiting{job="keelson", instance="b", cause="budget"}'
        values: 0 1x14
      - series: 'keelson_member_waiting{job="keelson", instance="c", cause="no-room"}'
        values: 0 1x14
      - series: 'keelson_member_waiting{job="keelson", instance="d", cause="peers"}'
        values: 1x4 0x10
      - series: 'keelson_member_waiting{job="keelson", instance="d", cause="surplus"}'
        values: 0x4 1x10
      - series: 'keelson_member_waiting{job="keelson", instance="e", cause="peers"}'
        values: 1x8 0x6
    alert_rule_test:
      - { alertname: KeelsonMemberForked, eval_time: 0m, exp_alerts: [] }
      - alertname: KeelsonMemberForked
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, cause: forked, severity: critical }
            exp_annotations:
              summary: "a has stopped serving, because its committed log has diverged from the leader's. It may have the only copy of acknowledged writes."
      - { alertname: KeelsonRepairBlocked, eval_time: 1m, exp_alerts: [] }
      - alertname: KeelsonRepairBlocked
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: keelson, instance: b, cause: budget, severity: critical }
            exp_annotations:
              summary: "b cannot rejoin its cluster without manual intervention. The cause is budget."
          - exp_labels: { job: keelson, instance: c, cause: no-room, severity: critical }
            exp_annotations:
              summary: "c cannot rejoin its cluster without manual intervention. The cause is no-room."
      - { alertname: KeelsonMemberWaiting, eval_time: 8m, exp_alerts: [] }
      - alertname: KeelsonMemberWaiting
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: keelson, instance: d, severity: warning }
            exp_annotations:
              summary: "d has been waiting to join its cluster for 10 minutes."

  - name: KeelsonMovedAsideLarge fires only for large quarantined directories
    interval: 1m
    input_series:
      - series: 'keelson_moved_aside_bytes{job="keelson", instance="a"}'
        values: 1100000000x12
      - series: 'keelson_moved_aside_bytes{job="keelson", instance="b"}'
        values: 1000000000x12
    alert_rule_test:
      - { alertname: KeelsonMovedAsideLarge, eval_time: 9m, exp_alerts: [] }
      - alertname: KeelsonMovedAsideLarge
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: keelson, instance: a, severity: warning }
            exp_annotations:
              summary: "The directories that a has quarantined exceed 1 GiB."
