# promtool test rules alerts_test.yaml
# Each alert fires for the instance "bad", and not for "good", which stays just short of it.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{instance="bad",job="tollgate"}', values: 0x30 }
      - { series: 'up{instance="good",job="tollgate"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateDown",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_store_writable{instance="bad"}', values: 0x30 }
      - { series: 'tollgate_store_writable{instance="good"}', values: 1x29 0 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateStoreNotWritable",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_store_damaged{instance="bad"}', values: 0x29 1 }
      - { series: 'tollgate_store_damaged{instance="good"}', values: 0x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateStoreDamaged",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_disk_free_bytes{instance="bad"}', values: 9x30 }
      - { series: 'tollgate_disk_size_bytes{instance="bad"}', values: 100x30 }
      - { series: 'tollgate_disk_free_bytes{instance="good"}', values: 11x30 }
      - { series: 'tollgate_disk_size_bytes{instance="good"}', values: 100x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateDiskFilling",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'process_open_fds{instance="bad"}', values: 81x30 }
      - { series: 'process_max_fds{instance="bad"}', values: 100x30 }
      - { series: 'tollgate_build_info{instance="bad",version="1"}', values: 1x30 }
      - { series: 'process_open_fds{instance="good"}', values: 79x30 }
      - { series: 'process_max_fds{instance="good"}', values: 100x30 }
      - { series: 'tollgate_build_info{instance="good",version="1"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateDescriptorsLow",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_config_last_reload_successful{instance="bad"}', values: 1x9 0x20 }
      - { series: 'tollgate_config_last_reload_successful{instance="good"}', values: 0x20 1x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateReloadFailed",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_requests_total{instance="bad",class="5xx"}', values: 0+6x30 }
      - { series: 'tollgate_requests_total{instance="bad",class="2xx"}', values: 0+94x30 }
      - { series: 'tollgate_requests_total{instance="good",class="5xx"}', values: 0+4x30 }
      - { series: 'tollgate_requests_total{instance="good",class="2xx"}', values: 0+96x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateErrors",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="bad",model="m",le="10"}', values: 0+94x30 }
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="bad",model="m",le="30"}', values: 0+100x30 }
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="bad",model="m",le="+Inf"}', values: 0+100x30 }
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="good",model="m",le="10"}', values: 0+96x30 }
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="good",model="m",le="30"}', values: 0+100x30 }
      - { series: 'tollgate_model_first_token_seconds_bucket{instance="good",model="m",le="+Inf"}', values: 0+100x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateFirstTokenSlow",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_overhead_seconds_bucket{instance="bad",le="0.05"}', values: 0+98x30 }
      - { series: 'tollgate_overhead_seconds_bucket{instance="bad",le="0.1"}', values: 0+100x30 }
      - { series: 'tollgate_overhead_seconds_bucket{instance="bad",le="+Inf"}', values: 0+100x30 }
      - { series: 'tollgate_overhead_seconds_bucket{instance="good",le="0.05"}', values: 0+100x30 }
      - { series: 'tollgate_overhead_seconds_bucket{instance="good",le="0.1"}', values: 0+100x30 }
      - { series: 'tollgate_overhead_seconds_bucket{instance="good",le="+Inf"}', values: 0+100x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateOverheadHigh",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_deployment_breaker{instance="bad",deployment="d"}', values: 2x27 1 2 2 }
      - { series: 'tollgate_deployment_breaker{instance="good",deployment="d"}', values: 0x27 2 2 2 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateBreakerOpen",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_budget_refusals_total{instance="bad",scope="team",window="daily"}', values: 0x25 1x4 }
      - { series: 'tollgate_budget_refusals_total{instance="good",scope="user",window="daily"}', values: 0x25 1x4 }
      - { series: 'tollgate_budget_refusals_total{instance="good",scope="team",window="daily"}', values: 7x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateBudgetRefusals",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_budget_unreachable_total{instance="bad"}', values: 0+1x30 }
      - { series: 'tollgate_budget_unreachable_total{instance="good"}', values: 0x28 5x1 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateBudgetUnreachable",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_tls_certificate_days_left{instance="bad"}', values: 13x30 }
      - { series: 'tollgate_tls_certificate_days_left{instance="good"}', values: 14x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateCertificateExpires",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_log_records_dropped_total{instance="bad"}', values: 0+1x30 }
      - { series: 'tollgate_log_records_dropped_total{instance="good"}', values: 7x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateLogDropped",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_otlp_spans_dropped_total{instance="bad"}', values: 0+1x30 }
      - { series: 'tollgate_otlp_spans_dropped_total{instance="good"}', values: 7x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateSpansDropped",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_sink_lag_seconds{instance="bad",sink="s"}', values: 0+60x30 }
      - { series: 'tollgate_sink_lag_seconds{instance="good",sink="s"}', values: 2x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateSinkBehind",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_sink_failures_total{instance="bad",sink="s"}', values: 0+1x30 }
      - { series: 'tollgate_sink_failures_total{instance="good",sink="s"}', values: 0x25 1x4 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateSinkFails",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_members{instance="bad",state="dead"}', values: 1x30 }
      - { series: 'tollgate_cluster_members{instance="good",state="dead"}', values: 0x29 1 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterMemberDead",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="home_dead"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="home_dead"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterOwnerMissing",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="majority_lost"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="majority_lost"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterMajorityLost",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="voter_dead"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="voter_dead"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterVoterDead",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="voters_missing"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="voters_missing"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterVotersMissing",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="node_replaced"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="node_replaced"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterNodeReplaced",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="config_differs"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="config_differs"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterConfiguration",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_problems{instance="bad",alarm="equal_names"}', values: 1x30 }
      - { series: 'tollgate_cluster_problems{instance="good",alarm="equal_names"}', values: 1x20 0x9 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterEqualNames",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_alarms_total{instance="bad",alarm="a"}', values: 0x25 1x4 }
      - { series: 'tollgate_cluster_alarms_total{instance="good",alarm="a"}', values: 7x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterAlarm",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cluster_rights_unreachable_total{instance="bad"}', values: 0+1x30 }
      - { series: 'tollgate_cluster_rights_unreachable_total{instance="good"}', values: 7x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateClusterBudgetUnreachable",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_cache_store_failures_total{instance="bad"}', values: 0+1x30 }
      - { series: 'tollgate_cache_store_failures_total{instance="good"}', values: 0x27 1x2 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateCacheStoreFails",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_credential_renewal_failing{instance="bad",credential="p/c"}', values: 1x30 }
      - { series: 'tollgate_credential_renewal_failing{instance="good",credential="p/c"}', values: 0x29 1 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateCredentialRenewalFailing",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  - interval: 1m
    input_series:
      - { series: 'tollgate_upstream_failures_total{instance="bad",kind="credential"}', values: 0x5 1x5 2x5 3x5 4x5 5 }
      - { series: 'tollgate_upstream_failures_total{instance="good",kind="credential"}', values: 0x22 9x7 }
      - { series: 'tollgate_upstream_failures_total{instance="good",kind="status"}', values: 0+1x30 }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="TollgateCredentialRejected",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{instance="bad"}', value: 1 }]
  # One instance goes after 5 minutes, and the last after 20.
  - interval: 1m
    input_series:
      - { series: 'up{instance="first",job="tollgate"}', values: 1x4 stale }
      - { series: 'up{instance="last",job="tollgate"}', values: 1x19 stale }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="TollgateAbsent",alertstate="firing"})
        eval_time: 24m
        exp_samples: []
      - expr: count by (job) (ALERTS{alertname="TollgateAbsent",alertstate="firing"})
        eval_time: 30m
        exp_samples: [{ labels: '{job="tollgate"}', value: 1 }]
