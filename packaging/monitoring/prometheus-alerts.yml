# Alerts for nodes that Prometheus scrapes at /metrics (docs/guide/monitoring.md). In prometheus.yml:
#
#   rule_files: [/usr/share/p2p_admin/monitoring/prometheus-alerts.yml]
#
# The label `instance` is the address of the node, as --coord takes it. Annotations say what to do.
groups:
  - name: p2p_admin
    rules:
      - alert: P2pNodeNotScraped
        expr: up{job="p2p_admin"} == 0 or (up == 0 and on (job, instance) last_over_time(p2p_build_info[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          description: >-
            The node has stopped, is blocked, or cannot be reached. Ask another node: p2p_admin nodes --status dead;
            then, on the machine itself: p2p_admin doctor
      - alert: P2pNothingScraped
        expr: max by (job) (up{job="p2p_admin"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "no node can be scraped, so most other alerts cannot fire"
          description: >-
            The token may have expired; see the journal of the unit p2p-admin-prometheus. Check the cluster: p2p_admin status
      - alert: P2pNodesDead
        expr: max by (job) (sum by (job, instance) (p2p_nodes{status="dead"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "dead nodes in {{ $labels.job }}: {{ $value }}"
          description: >-
            Which ones: p2p_admin nodes --status dead. Start them again, or remove one that will not return:
            p2p_admin forget NODE
      - alert: P2pNodeMissing
        expr: time() - max by (job, node_id) (p2p_node_last_seen_timestamp_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} was last seen {{ $value | humanizeDuration }} ago"
          description: >-
            The machine is in the inventory, but it is dead or was shut down. Start it again, or remove it:
            p2p_admin forget {{ $labels.node_id }}
      - alert: P2pClusterProblem
        expr: max by (job, kind, service) (p2p_cluster_problems{severity="problem", kind!~"missing|degraded|draining"}) > 0
        # Missing and degraded nodes have alerts of their own, and draining is deliberate.
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a problem of the kind '{{ $labels.kind }}'{{ with $labels.service }} with the service {{ . }}{{ end }}"
          description: "What it is, and what to do: p2p_admin status"
      - alert: P2pNodeDegraded
        expr: p2p_node_degraded == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem: {{ $labels.reason }}"
          description: >-
            loop: a service blocks it; mem: too little memory; fd: too few file descriptors; sampler: its metrics are
            out of date. Details: p2p_admin status --coord {{ $labels.instance }}
      - alert: P2pLoopBlocked
        expr: p2p_loop_silence_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "an event loop of {{ $labels.instance }} has been blocked for {{ $value | humanizeDuration }}"
          description: >-
            Service code is blocking the loop. The log names the method:
            p2p_admin logs --level warn --coord {{ $labels.instance }}
      - alert: P2pServiceNotRunning
        expr: sum by (job, instance) (p2p_services{status=~"error|failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "services not running on {{ $labels.instance }}: {{ $value }}"
          description: >-
            Which ones: p2p_admin services --coord {{ $labels.instance }}. Why: p2p_admin services NAME
      - alert: P2pCallsFail
        expr: >-
          sum by (job, service) (rate(p2p_rpc_requests_total{outcome=~"method_failed|internal|timeout|unavailable|node_unreachable"}[5m]))
          / sum by (job, service) (rate(p2p_rpc_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of the service {{ $labels.service }} fail"
          description: >-
            The last failed calls: p2p_admin trace --errors. What the service wrote:
            p2p_admin logs --service {{ $labels.service }} --level warn
      - alert: P2pCallsRefused
        expr: sum by (job, instance) (rate(p2p_limit_hits_total{limit="calls_in_flight"}[5m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses calls, because too many are running"
          description: >-
            Which methods: p2p_admin top --coord {{ $labels.instance }}. Run their service on more nodes, or raise
            call.max_in_flight
      - alert: P2pWrongSecret
        expr: sum by (job, instance) (rate(p2p_gossip_rejected_total{reason="key"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets gossip from a node with a different secret"
          description: >-
            Its address is in the log: p2p_admin logs --level warn --coord {{ $labels.instance }}. Let that machine join
            again: p2p_admin token join
      - alert: P2pCertificateExpires
        expr: p2p_certificate_expiry_timestamp_seconds{certificate!="ca"} - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the certificate '{{ $labels.certificate }}' of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: >-
            cluster: the coordinator renews it, so check that it is running: p2p_admin nodes --role coordinator. public:
            replace the files tls.cert and tls.key, and the node reloads them
      - alert: P2pCaExpires
        expr: min by (job) (p2p_certificate_expiry_timestamp_seconds{certificate="ca"}) - time() < 60 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the certificate of the cluster's CA expires in {{ $value | humanizeDuration }}"
          description: >-
            The coordinator renews it 30 days before it expires, if it is running. When this alert clears, replace the
            copies that Prometheus, browsers and curl use with the output of: p2p_admin ca
      - alert: P2pCoordinatorDown
        expr: min by (job, coordinator, duty) (p2p_coordinator_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the {{ $labels.duty }} coordinator {{ $labels.coordinator }} is off or unreachable"
          description: >-
            Start it again. If the writer of two coordinators is lost for good, run: p2p_admin coordinators recover.
            If another one is, run: p2p_admin coordinators rm {{ $labels.coordinator }}
      - alert: P2pQuorumReduced
        expr: max by (job) (p2p_quorum_voters) < max by (job) (p2p_quorum_members)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "only {{ $value }} of the coordinators vote"
          description: >-
            A coordinator is off, or its etcd does not run. The cause: p2p_admin status
      - alert: P2pQuorumLost
        expr: max by (job) (p2p_quorum_has_majority) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the coordinators have no majority, so changes, joins and certificate renewals are refused"
          description: >-
            Start the coordinators that are off. If they are lost for good, run: p2p_admin coordinators recover
      - alert: P2pRedisDown
        expr: p2p_redis_up == 0 unless on (job, instance) p2p_redis_expected == 0
        # Without a setting, a node only tries localhost. Nodes of release 1.4.0 lack the second metric.
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach Redis"
          description: >-
            Results are cached in the node's memory only. The cause: p2p_admin status --coord {{ $labels.instance }}
      - alert: P2pRedisRefuses
        expr: p2p_redis_trouble == 1 unless on (job, instance) p2p_redis_expected == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Redis refuses '{{ $labels.use }}' for {{ $labels.instance }}: {{ $labels.error }}"
          description: "What to do: p2p_admin status --coord {{ $labels.instance }}"
      - alert: P2pAuditNotWritten
        expr: increase(p2p_audit_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log, so it refuses admin operations"
          description: >-
            Usually the disk is full. On the machine: p2p_admin doctor; the cause is also in the log:
            p2p_admin logs --level error --coord {{ $labels.instance }}
      - alert: P2pFewFileDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) p2p_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: >-
            Connections or a service hold them: p2p_admin top --coord {{ $labels.instance }}. Raise LimitNOFILE of its
            systemd unit
      - alert: P2pTracesLost
        expr: sum by (job, instance) (rate(p2p_trace_spans_total{outcome=~"dropped|rejected"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "traces of {{ $labels.instance }} do not reach the OpenTelemetry collector"
          description: "The cause is in the log: p2p_admin logs --level warn --coord {{ $labels.instance }}"
