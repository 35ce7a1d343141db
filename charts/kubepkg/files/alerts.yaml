groups:
  - name: kubepkg
    rules:
      - alert: KubepkgPackageNotReady
        expr: max without (instance, pod) (kubepkg_package_ready) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Package {{ $labels.package }} has not been ready for 15 minutes
      - alert: KubepkgPackageUnhealthy
        expr: max without (instance, pod) (kubepkg_package_healthy) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A workload of package {{ $labels.package }} has lacked pods for 5 minutes
      - alert: KubepkgUpgradeFailed
        # The second term catches a failure before the first scrape.
        expr: |
          count without (instance, pod, outcome) (
            increase(kubepkg_revisions_total{outcome!="applied"}[30m]) > 0
            or (kubepkg_revisions_total{outcome!="applied"} > 0 unless kubepkg_revisions_total offset 30m)
          )
        labels: {severity: warning}
        annotations:
          summary: A revision of package {{ $labels.package }} failed or was rolled back
      - alert: KubepkgRepositoryNotLoaded
        expr: max without (instance, pod) (kubepkg_repository_ready) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Repository {{ $labels.repository }} has failed to load for 30 minutes
      - alert: KubepkgRepositoryStale
        # The chart replaces the threshold with indexMaxAge.
        expr: time() - max without (instance, pod) (kubepkg_repository_index_generated_timestamp_seconds) > 604800
        labels: {severity: info}
        annotations:
          summary: The index of repository {{ $labels.repository }} is out of date
      - alert: KubepkgIndexExpiring
        expr: max without (instance, pod) (kubepkg_repository_index_expiry_timestamp_seconds) - time() < 86400
        labels: {severity: warning}
        annotations:
          summary: The index of repository {{ $labels.repository }} expires within a day
      - alert: KubepkgRootExpiring
        expr: max without (instance, pod) (kubepkg_repository_root_expiry_timestamp_seconds) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: The root of trust of repository {{ $labels.repository }} expires within 30 days
      - alert: KubepkgClusterUnreachable
        expr: max without (instance, pod) (kubepkg_cluster_reachable) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The hub cannot work with cluster {{ $labels.cluster }}
      - alert: KubepkgRolloutPaused
        expr: max without (instance, pod) (kubepkg_packageset_paused) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The rollout of set {{ $labels.set }} is paused
      - alert: KubepkgSetNotReady
        expr: max without (instance, pod, state) (kubepkg_packageset_clusters{state="ready"}) < max without (instance, pod, state) (kubepkg_packageset_clusters{state="selected"})
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: Set {{ $labels.set }} has clusters that are not ready
      - alert: KubepkgReconcileErrors
        expr: sum without (instance, pod) (rate(kubepkg_reconcile_errors_total[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Controller {{ $labels.controller }} keeps failing to reconcile
      - alert: KubepkgNoLeader
        expr: absent(kubepkg_leader == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No operator replica has been the leader for 5 minutes
