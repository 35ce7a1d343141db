# promtool test rules alerts.yaml
rule_files: [../files/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'kubepkg_package_healthy{package="a"}', values: '0x10'}
      - {series: 'kubepkg_package_healthy{package="b"}', values: '0x3 1x7'}
    alert_rule_test:
      - {alertname: KubepkgPackageUnhealthy, eval_time: 4m, exp_alerts: []}
      - alertname: KubepkgPackageUnhealthy
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, package: a}
            exp_annotations: {summary: A workload of package a has lacked pods for 5 minutes}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_package_ready{package="a",pod="old"}', values: '0x9 stale'}
      - {series: 'kubepkg_package_ready{package="a",pod="new"}', values: '_x10 0x10'}
      - {series: 'kubepkg_package_ready{package="b"}', values: '1x20'}
    alert_rule_test:
      - {alertname: KubepkgPackageNotReady, eval_time: 14m, exp_alerts: []}
      - alertname: KubepkgPackageNotReady
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, package: a}
            exp_annotations: {summary: Package a has not been ready for 15 minutes}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_revisions_total{package="a",outcome="failed"}', values: '1x40 2x10'}
      - {series: 'kubepkg_revisions_total{package="b",outcome="applied"}', values: '0+1x50'}
    alert_rule_test:
      - {alertname: KubepkgUpgradeFailed, eval_time: 35m, exp_alerts: []}
      - alertname: KubepkgUpgradeFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, package: a}
            exp_annotations: {summary: A revision of package a failed or was rolled back}
      - alertname: KubepkgUpgradeFailed
        eval_time: 45m
        exp_alerts:
          - exp_labels: {severity: warning, package: a}
            exp_annotations: {summary: A revision of package a failed or was rolled back}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_repository_ready{repository="a"}', values: '0x40'}
    alert_rule_test:
      - {alertname: KubepkgRepositoryNotLoaded, eval_time: 29m, exp_alerts: []}
      - alertname: KubepkgRepositoryNotLoaded
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, repository: a}
            exp_annotations: {summary: Repository a has failed to load for 30 minutes}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_repository_index_generated_timestamp_seconds{repository="a"}', values: '-604200x20'}
    alert_rule_test:
      - {alertname: KubepkgRepositoryStale, eval_time: 9m, exp_alerts: []}
      - alertname: KubepkgRepositoryStale
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: info, repository: a}
            exp_annotations: {summary: The index of repository a is out of date}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_repository_index_expiry_timestamp_seconds{repository="a"}', values: '87000x20'}
    alert_rule_test:
      - {alertname: KubepkgIndexExpiring, eval_time: 9m, exp_alerts: []}
      - alertname: KubepkgIndexExpiring
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, repository: a}
            exp_annotations: {summary: The index of repository a expires within a day}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_repository_root_expiry_timestamp_seconds{repository="a"}', values: '2592600x20'}
    alert_rule_test:
      - {alertname: KubepkgRootExpiring, eval_time: 9m, exp_alerts: []}
      - alertname: KubepkgRootExpiring
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, repository: a}
            exp_annotations: {summary: The root of trust of repository a expires within 30 days}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_reconcile_errors_total{controller="a"}', values: '0+1x20'}
      - {series: 'kubepkg_reconcile_errors_total{controller="once"}', values: '0 1x20'}
    alert_rule_test:
      - {alertname: KubepkgReconcileErrors, eval_time: 14m, exp_alerts: []}
      - alertname: KubepkgReconcileErrors
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, controller: a}
            exp_annotations: {summary: Controller a keeps failing to reconcile}
  - interval: 1m
    input_series:
      - {series: 'kubepkg_leader', values: '1x5 0x15'}
    alert_rule_test:
      - {alertname: KubepkgNoLeader, eval_time: 9m, exp_alerts: []}
      - alertname: KubepkgNoLeader
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: No operator replica has been the leader for 5 minutes}
  - interval: 5m
    input_series:
      - {series: 'kubepkg_cluster_reachable{cluster="a"}', values: '0x30'}
      - {series: 'kubepkg_cluster_reachable{cluster="b"}', values: '1x30'}
      - {series: 'kubepkg_packageset_paused{set="s"}', values: '1x30'}
      - {series: 'kubepkg_packageset_clusters{set="s",state="ready"}', values: '1x30'}
      - {series: 'kubepkg_packageset_clusters{set="s",state="selected"}', values: '2x30'}
    alert_rule_test:
      - alertname: KubepkgClusterUnreachable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: a}
            exp_annotations: {summary: The hub cannot work with cluster a}
      - alertname: KubepkgRolloutPaused
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, set: s}
            exp_annotations: {summary: The rollout of set s is paused}
      - {alertname: KubepkgSetNotReady, eval_time: 110m, exp_alerts: []}
      - alertname: KubepkgSetNotReady
        eval_time: 130m
        exp_alerts:
          - exp_labels: {severity: warning, set: s}
            exp_annotations: {summary: Set s has clusters that are not ready}
