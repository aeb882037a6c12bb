# Prometheus alert rules for Tessera clusters. The thresholds are starting points: adjust them to your load.
# The job must be named "tessera" (see prometheus.example.yml). Nodes are grouped into clusters by the labels `job`,
# `cluster`, `namespace` and `service`; the last two are set on Kubernetes.
groups:
  - name: tessera-availability
    rules:
      - alert: TesseraNodeDown
        expr: up{job="tessera"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Tessera node {{ $labels.instance }} is unreachable"
          description: "The node is down or its /metrics cannot be scraped. The cluster can tolerate one failure fewer."
      - alert: TesseraVoterUnreachable
        expr: min by (job, cluster, namespace, service) (tessera_cluster_unreachable_voters) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Unreachable voters that still count towards the quorum: {{ $value }}"
          description: "Find them with tessera cluster status. Restart them, or replace them if they are gone for good."
      - alert: TesseraVoterMissing
        expr: max by (job, cluster, namespace, service) (tessera_cluster_missing_voters) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Declared nodes that are not voters: {{ $value }}"
          description: "A node in cluster.voters_file never joined or was removed. tessera cluster status shows its address."
      - alert: TesseraNoMajority
        expr: sum by (job, cluster, namespace, service) (up{job="tessera"}) <= count by (job, cluster, namespace, service) (up{job="tessera"}) / 2
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Only {{ $value }} nodes of the cluster are reachable, too few for a quorum"
          description: "All logins fail, unless only the nodes' /metrics endpoints are unreachable. Restore the missing nodes."
      - alert: TesseraNoQuorum
        expr: tessera_raft_quorum == 0
        for: 5s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has lost quorum"
          description: "The node cannot process requests and returns 503. Check the other nodes and the network between them."
      - alert: TesseraNoLeader
        expr: sum by (job, cluster, namespace, service) (tessera_raft_leader * tessera_raft_quorum) != 1
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: "The cluster does not have exactly one leader"
          description: "No leader is elected, or the leader's metrics cannot be scraped. Run tessera cluster status."
      - alert: TesseraUnavailableReplies
        expr: sum without (endpoint, result) (rate(tessera_api_requests_total{result="unavailable"}[1m])) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is returning 503"
          description: "The node is busy or cannot commit. tessera_api_unserved_total names the cause."
      - alert: TesseraOverload
        expr: increase(tessera_raft_refused_total[5m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is overloaded and rejects requests"
          description: "More transactions are queued than the leader can accept."
      - alert: TesseraUnservedRequests
        expr: increase(tessera_api_unserved_total[5m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} could not serve requests: {{ $labels.cause }}"
          description: "Clients got 503, or no RADIUS reply. The troubleshooting page explains each cause."
      - alert: TesseraSlowLogins
        expr: histogram_quantile(0.99, rate(tessera_api_request_duration_seconds_bucket{endpoint="/validate/check"}[5m])) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Logins on {{ $labels.instance }} are slow"
          description: "The p99 latency of /validate/check is above 250 ms."
  - name: tessera-consistency
    rules:
      - alert: TesseraStatesDiffer
        expr: tessera_raft_diverged_nodes > 0
        labels:
          severity: critical
        annotations:
          summary: "The state of {{ $labels.instance }} differs from another node's"
          description: "One node's state has diverged from the committed log. See \"Diverged nodes\" in docs/operations/troubleshooting.md."
      - alert: TesseraNodeQuarantined
        expr: tessera_node_quarantined > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is quarantined and serves no requests"
          description: "Its state differed from the majority's. See \"Diverged nodes\" in docs/operations/troubleshooting.md."
      - alert: TesseraAuditContradiction
        expr: increase(tessera_raft_history_contradictions_total[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "An audit log row on {{ $labels.instance }} does not match the hash chain"
          description: "The audit log may be corrupt or tampered with. Run tessera audit verify."
      - alert: TesseraAuditFailing
        expr: tessera_raft_history_failing == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write, read or complete its audit log"
          description: "Searches fail on this node, and event sinks may be waiting. Run tessera doctor."
      - alert: TesseraAuditGap
        expr: tessera_raft_history_lost_rows > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} reports audit log rows that are lost on all nodes"
          description: "Run tessera audit verify. Once you know the cause, raise this rule's threshold to the current value."
      - alert: TesseraAuditIncomplete
        expr: tessera_raft_history_rows - tessera_raft_history_complete_rows > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Audit log rows are missing on {{ $labels.instance }}"
          description: "The node has been unable to fetch the missing rows from other nodes for ten minutes."
      - alert: TesseraClockOff
        expr: abs(tessera_node_clock_offset_seconds) > 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value }} s"
          description: "Check NTP on this node."
      - alert: TesseraTimeAhead
        expr: tessera_cluster_time_ahead_seconds > 2
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Cluster time is {{ $value }} s ahead, so time-based tokens fail"
          description: "See \"Clock skew\" in docs/operations/troubleshooting.md."
      - alert: TesseraMixedVersions
        expr: max by (job, cluster, namespace, service) (tessera_raft_supported_format_level) > min by (job, cluster, namespace, service) (tessera_raft_format_level)
        for: 1d
        labels:
          severity: info
        annotations:
          summary: "A cluster upgrade is incomplete"
          description: "A node still runs an older version, which keeps the cluster at the older format level. Upgrade that node."
  - name: tessera-nodes
    rules:
      - alert: TesseraDoctorFinding
        # To accept a risk, exclude its code here, as in code!="passthru".
        expr: max by (job, cluster, namespace, service, code, fix) (tessera_doctor_findings{severity="serious"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "tessera doctor has a serious finding: {{ $labels.code }}"
          description: "{{ $labels.fix }}"
      - alert: TesseraNodeBehind
        expr: max by (job, cluster, namespace, service) (tessera_raft_applied_index) - on (job, cluster, namespace, service) group_right () tessera_raft_applied_index > 10000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} log entries behind"
          description: "The node may be catching up after a restart. If the lag persists, check its disk and network."
      - alert: TesseraDiskFull
        expr: tessera_node_disk_free_bytes / tessera_node_disk_bytes < 0.2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The disk on {{ $labels.instance }} is nearly full"
          description: "All nodes fill their disks at the same rate, and logins fail once they are full. Free or add disk space."
      - alert: TesseraSlowDisk
        expr: histogram_quantile(0.99, rate(tessera_raft_sync_seconds_bucket[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The Raft log disk on {{ $labels.instance }} is slow"
          description: "The p99 sync latency is above 100 ms. Every login waits for a sync."
      - alert: TesseraCertificateEnds
        expr: tessera_node_certificate_days < 30
        labels:
          severity: warning
        annotations:
          summary: "A certificate on {{ $labels.instance }} expires in {{ $value }} days"
          description: "Run tessera doctor, which names the certificate and how to renew it."
      - alert: TesseraSinkBehind
        expr: min by (job, cluster, namespace, service, sink) (tessera_sink_lag_seconds) > 300 or min by (job, cluster, namespace, service, sink) (tessera_sink_failing) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Event sink {{ $labels.sink }} is failing or more than five minutes behind"
          description: "tessera sink list shows the cause. Events wait until retention removes them from the audit log."
      - alert: TesseraBackupTooOld
        expr: time() - max by (job, cluster, namespace, service) (tessera_backup_verified_timestamp_seconds > 0) > 36 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The last verified backup is more than 36 hours old"
          description: "Check journalctl -u tessera-backup, or the log of the backup job on Kubernetes."
      - alert: TesseraBackupMissing
        expr: max by (job, cluster, namespace, service) (tessera_backup_verified_timestamp_seconds) == 0
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "The cluster has no verified backup"
          description: "Run tessera backup enable, or set backup.enabled in the Helm chart."
      - alert: TesseraConnectorUnavailable
        expr: sum without (result) (rate(tessera_connector_questions_total{result!="answered"}[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.question }} requests from {{ $labels.instance }} are failing"
          description: "A resolver is not responding, so its users cannot log in."
      - alert: TesseraServerLeftAlone
        expr: tessera_connector_blocked_servers > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use {{ $value }} external servers"
          description: "A directory, database or message gateway keeps failing. The node's log names the server."
      - alert: TesseraLeaversHalted
        expr: max by (job, cluster, namespace, service) (tessera_leavers_halted) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The leavers job needs approval or skipped a resolver"
          description: "Review its changes with tessera leavers plan."
      - alert: TesseraNoticesUndelivered
        expr: sum by (job, cluster, namespace, service) (increase(tessera_notices_total{result=~"deferred|failed"}[1h])) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Security notices are not reaching users"
          description: "Check the email provider and the resolvers. Notices are retried for three days."
      - alert: TesseraPasswdFilesDiffer
        expr: max by (job, cluster, namespace, service, resolver) (tessera_passwd_file_hash) != min by (job, cluster, namespace, service, resolver) (tessera_passwd_file_hash)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The passwd file of resolver {{ $labels.resolver }} differs between nodes"
          description: "Copy the file to all nodes, or store it in the cluster with tessera resolver add --in-cluster."
  - name: tessera-attacks
    rules:
      - alert: TesseraManyRejectedLogins
        expr: sum by (job, cluster, namespace, service) (rate(tessera_otp_results_total{result="rejected"}[5m])) > 1 and sum by (job, cluster, namespace, service) (rate(tessera_otp_results_total{result="rejected"}[5m])) > 0.5 * sum by (job, cluster, namespace, service) (rate(tessera_otp_results_total[5m]))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than half of the logins are rejected"
          description: "An attacker may be guessing OTPs, or a resolver or clock may be misconfigured."
