# Prometheus alert rules for tollgate. TollgateDown and TollgateAbsent expect the scrape job to be named "tollgate".
groups:
  - name: tollgate
    rules:
      - alert: TollgateDown
        expr: up{job="tollgate"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
      # In Kubernetes, a pod that cannot be scheduled is no target, so it has no `up` that could be 0.
      - alert: TollgateAbsent
        expr: count by (job) (max_over_time(up{job="tollgate"}[1d])) unless count by (job) (up{job="tollgate"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus finds no gateway to scrape any more"
      - alert: TollgateStoreNotWritable
        expr: tollgate_store_writable == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot store receipts and refuses calls"
      - alert: TollgateStoreDamaged
        expr: tollgate_store_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has met damage in its store: its log names the file"
      - alert: TollgateDiskFilling
        expr: tollgate_disk_free_bytes / tollgate_disk_size_bytes < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has less than 10 % of its disk left"
      - alert: TollgateDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) tollgate_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 80 % of its file descriptors"
      - alert: TollgateReloadFailed
        expr: tollgate_config_last_reload_successful == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refused its configuration file and would not start with it"
      - alert: TollgateErrors
        expr: |
          sum by (instance) (rate(tollgate_requests_total{class="5xx"}[5m]))
          / sum by (instance) (rate(tollgate_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} fails over 5 % of its calls"
      - alert: TollgateFirstTokenSlow
        expr: |
          histogram_quantile(0.95,
            sum by (instance, model, provider, le) (rate(tollgate_model_first_token_seconds_bucket[10m]))) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} waits over 10 s for {{ $labels.model }} at {{ $labels.provider }}"
      - alert: TollgateOverheadHigh
        expr: histogram_quantile(0.99, rate(tollgate_overhead_seconds_bucket[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} adds over 50 ms to 1 % of its calls"
      - alert: TollgateBreakerOpen
        expr: tollgate_deployment_breaker > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} avoids {{ $labels.deployment }}, whose circuit breaker is open"
      # This opens no breaker, and a fallback hides it from TollgateErrors. Such a credential is tried every 5 minutes.
      - alert: TollgateCredentialRejected
        expr: increase(tollgate_upstream_failures_total{kind="credential"}[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a credential that is rejected or has no credit: see `tollgate deployments`"
      - alert: TollgateCredentialRenewalFailing
        expr: tollgate_credential_renewal_failing == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot renew {{ $labels.credential }}, which stops working when its token expires"
      - alert: TollgateBudgetRefusals
        expr: increase(tollgate_budget_refusals_total{scope!="user"}[15m]) > 0
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} refuses calls at a {{ $labels.window }} budget of the scope {{ $labels.scope }}"
      - alert: TollgateBudgetUnreachable
        expr: increase(tollgate_budget_unreachable_total[2m]) > 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses calls because it cannot reach the nodes that hold their money"
      - alert: TollgateCertificateExpires
        expr: tollgate_tls_certificate_days_left < 14
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a certificate with {{ $value }} days left"
      - alert: TollgateLogDropped
        expr: increase(tollgate_log_records_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses log records"
      - alert: TollgateSpansDropped
        expr: increase(tollgate_otlp_spans_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses spans"
      - alert: TollgateSinkBehind
        expr: tollgate_sink_lag_seconds > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is over 5 minutes behind at the sink {{ $labels.sink }}"
      - alert: TollgateSinkFails
        expr: increase(tollgate_sink_failures_total[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has failed at the sink {{ $labels.sink }} for 15 minutes"
      - alert: TollgateClusterMemberDead
        expr: tollgate_cluster_members{state="dead"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost {{ $value }} members of its cluster"
      - alert: TollgateClusterOwnerMissing
        expr: tollgate_cluster_problems{alarm=~"home_.*"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks a workspace's owner node: {{ $labels.alarm }}"
      - alert: TollgateClusterMajorityLost
        expr: tollgate_cluster_problems{alarm="majority_lost"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no majority of its cluster's voters"
      - alert: TollgateClusterVoterDead
        expr: tollgate_cluster_problems{alarm="voter_dead"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach one of its cluster's voters"
      - alert: TollgateClusterVotersMissing
        expr: tollgate_cluster_problems{alarm="voters_missing"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has fewer than three voters, so no owner node is replaced"
      - alert: TollgateClusterNodeReplaced
        expr: tollgate_cluster_problems{alarm="node_replaced"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} knows a node whose old id holds money until it is forfeited"
      - alert: TollgateClusterEqualNames
        expr: tollgate_cluster_problems{alarm="equal_names"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees two members with the same name"
      - alert: TollgateClusterConfiguration
        expr: tollgate_cluster_problems{alarm=~"config_.*|secrets_missing"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees a problem with its cluster's configuration: {{ $labels.alarm }}"
      - alert: TollgateClusterAlarm
        expr: increase(tollgate_cluster_alarms_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has raised the cluster's alarm {{ $labels.alarm }}"
      - alert: TollgateClusterBudgetUnreachable
        expr: increase(tollgate_cluster_rights_unreachable_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach money that other nodes hold"
      - alert: TollgateCacheStoreFails
        expr: increase(tollgate_cache_store_failures_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot read or write its cache"
