# Prometheus alerting rules for Eider; docs/reference/alerts.md explains what to do. Adjust the job name and the durations as needed.
#
# docs/monitoring.md shows how Prometheus reaches the nodes.
# Most alerts do not mean an outage: "page" means that responses or changes are at risk.
# "unless ... eider_problems" drops an alert if the node finds no such problem, since a lifetime is short by design, or a failure is over.
groups:
  - name: eider
    rules:
      - alert: EiderDown
        expr: up{job="eider"} == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is not responding to Prometheus"}
      - alert: EiderNoLeader
        expr: eider_raft_leader_known == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has no leader: it answers queries but cannot accept changes"}
      - alert: EiderStale
        expr: eider_stale == 1
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} serves data older than its stale_limit"}
      # Entries that change nothing only count as applied after the next change or snapshot (limits.snapshot_entries).
      - alert: EiderBehind
        expr: eider_raft_commit_index - eider_applied_index > 10000
        for: 1m
        labels: {severity: warn}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} entries behind the commit index"}
      - alert: EiderHalted
        expr: eider_state_machine_halted == 1
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} halted at a log entry that it cannot apply: install the release that the other nodes
            run
      - alert: EiderDiverged
        expr: eider_diverged == 1 or eider_left_behind == 1
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has diverged from the cluster; see eider cluster health"}
      - alert: EiderDisk
        expr: eider_disk_troubles > 0 or increase(eider_checkpoint_folds_total{outcome="error"}[10m]) > 0
          unless on (job, instance) eider_problems{code="disk_error"} == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot write to its disk; it still answers queries"}
      - alert: EiderDiskDamage
        expr: (increase(eider_store_rewrites_total[1d]) > 0 or eider_files_set_aside > 0)
          unless on (job, instance) sum by (job, instance) (eider_problems{code=~"disk_.*|replication_stopped|node_diverged"}) == 0
        labels: {severity: warn}
        annotations: {summary: "{{ $labels.instance }} found a damaged file, and a problem remains: check its disk"}
      - alert: EiderConfig
        expr: eider_config_differs == 1
        for: 1d
        labels: {severity: warn}
        annotations:
          summary: >-
            {{ $labels.instance }} is not using its current configuration file, or could not start with it; see eider
            cluster health
      - alert: EiderDropsQueries
        expr: rate(eider_dns_kernel_dropped_total[5m]) > 10
        for: 5m
        labels: {severity: warn}
        annotations: {summary: "{{ $labels.instance }} is dropping queries because it is overloaded"}
      - alert: EiderDnstap
        expr: eider_dnstap_connected == 0
        for: 5m
        labels: {severity: warn}
        annotations: {summary: "{{ $labels.instance }} is not connected to its dnstap receiver"}
      - alert: EiderApplyPanics
        expr: eider_apply_panics_total > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} refused a change because of a bug; report it with the log"}
      - alert: EiderPanics
        expr: increase(eider_dns_panics_total[1d]) > 0
        labels: {severity: warn}
        annotations: {summary: "a query caused a panic on {{ $labels.instance }}; report it with the log"}
      - alert: EiderZonesExpired
        expr: eider_secondary_zones_expired > 0
          unless on (job, instance) eider_problems{code="zone_expired"} == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} secondary zones have expired on {{ $labels.instance }} and return SERVFAIL; check their
            primaries
      - alert: EiderZonesNotPulled
        expr: eider_secondary_zones_failing > 0
        for: 15m
        labels: {severity: warn}
        annotations: {summary: "{{ $value }} secondary zones cannot be transferred; see eider cluster health"}
      - alert: EiderPoolLastGroup
        expr: eider_pools{answer=~"last|none"} > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} pools have healthy addresses only in their last group, or none ({{ $labels.answer }}); see
            eider check
      - alert: EiderChecksDisagree
        expr: eider_checks_disputed > 0
        for: 10m
        labels: {severity: warn}
        annotations: {summary: "nodes disagree on the health of {{ $value }} pool addresses; see eider check"}
      - alert: EiderChecksPaused
        expr: eider_checks_paused == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has no leader, so pools keep their current addresses, even unhealthy ones"}
      - alert: EiderAddressesOutdated
        expr: eider_pool_names_outdated > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} names keep their previous addresses, because the update from their POOL or ALIAS is refused;
            see eider cluster health
      - alert: EiderLeasesOverdue
        expr: eider_leases_overdue > 0
        for: 10m
        labels: {severity: warn}
        annotations:
          summary: >-
            {{ $labels.instance }} serves {{ $value }} RRsets with records whose lease has ended; see the log of the
            leader
      - alert: EiderCatalog
        expr: eider_catalogs_broken > 0 or eider_catalog_removals_held > 0 or eider_catalog_clashes > 0
        for: 15m
        labels: {severity: warn}
        annotations: {summary: "a catalog zone is not processed, or only partly; see eider zone show CATALOG"}
      - alert: EiderSignaturesEnd
        expr: eider_dnssec_expiry_seconds < 10 * 86400
          unless on (job, instance) eider_problems{code="signatures_expiring"} == 0
        for: 15m
        labels: {severity: page}
        annotations:
          summary: >-
            signatures of a zone on {{ $labels.instance }} expire in {{ $value | humanizeDuration }}; renewing them
            requires a leader; see eider dnssec status
      - alert: EiderZoneKeysClosed
        expr: eider_dnssec_zones_closed > 0
        for: 15m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} cannot decrypt the keys of {{ $value }} signed zones: copy the cluster's secret_file
            to it
      - alert: EiderWrongDS
        expr: eider_dnssec_zones_wrong_ds > 0
        for: 15m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} zones have a DS in the parent zone that matches none of their keys: resolvers may reject them;
            see eider dnssec status
      - alert: EiderZoneFaulty
        expr: eider_dnssec_zones_faulty > 0
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $labels.instance }} found bogus data in {{ $value }} signed zones, or refused a change that would make
            them bogus; see eider cluster health
      - alert: EiderSignedZoneRefused
        expr: eider_dnssec_validation_zones{state="refused"} > 0
        for: 5m
        labels: {severity: warn}
        annotations:
          summary: >-
            new versions of {{ $value }} zones fail DNSSEC validation and are
            refused{{ with query `min(eider_dnssec_validation_expiry_seconds)` }}; the served signatures expire in
            {{ . | first | value | humanizeDuration }}{{ end }}; see eider cluster health
      - alert: EiderLastValidZoneExpires
        expr: eider_dnssec_validation_expiry_seconds < 3 * 86400
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            new versions of a zone are refused, and its served signatures expire in {{ $value | humanizeDuration }}; see
            eider cluster health
      - alert: EiderSignedZoneInvalid
        expr: eider_dnssec_validation_zones{state="invalid"} > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            {{ $value }} zones are served although they fail DNSSEC validation: resolvers reject some or all responses;
            see eider cluster health
      - alert: EiderKeyRollHeld
        expr: eider_dnssec_move_waits_seconds{for!="caches"} > 7 * 86400
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: >-
            a key rollover has been waiting for {{ $value | humanizeDuration }} ({{ $labels.for }}); see eider dnssec
            status
      - alert: EiderSecondariesSilent
        expr: increase(eider_notify_outcomes_total{outcome="failed"}[15m]) > 0
          unless on (job, instance) eider_problems{code="secondary_behind"} == 0
        for: 30m
        labels: {severity: warn}
        annotations: {summary: "secondaries are not responding to NOTIFY messages from {{ $labels.instance }}"}
      - alert: EiderSecondariesBehind
        expr: eider_notify_behind > 0
        for: 15m
        labels: {severity: warn}
        annotations: {summary: "{{ $value }} zones are outdated on a secondary ({{ $labels.cause }}); see eider cluster health"}
      - alert: EiderCertificateEnds
        expr: (eider_tls_certificate_expires_seconds{of!="query"} - time() < 14 * 86400 or
          eider_tls_certificate_expires_seconds{of="query"} - time() < 2 * 86400 or
          increase(eider_tls_reload_failures_total[1d]) > 0)
          unless on (job, instance) sum by (job, instance) (eider_problems{code=~"certificate_.*"}) == 0
        labels: {severity: page}
        annotations:
          summary: >-
            a certificate of {{ $labels.instance }} ({{ $labels.of }}) expires soon, or a new one failed to load; after
            it expires, other nodes or TLS clients cannot connect
      - alert: EiderNoBackup
        expr: increase(eider_backup_failures_total[1d]) > 0
          unless on (job, instance) eider_problems{code="backup_failed"} == 0
        labels: {severity: warn}
        annotations: {summary: "a scheduled backup of {{ $labels.instance }} failed"}
      - alert: EiderAliasMissing
        expr: eider_alias_targets{state="missing"} > 0
        for: 15m
        labels: {severity: warn}
        annotations:
          summary: >-
            {{ $value }} ALIAS targets have no address, so their aliases keep the previous addresses; see eider cluster
            health
      # Pods without an address are not targets, so EiderDown misses them. With several clusters, copy this rule for each job.
      - alert: EiderHealthUnknown
        expr: absent(eider_problems)
        for: 5m
        labels: {severity: page}
        annotations: {summary: "no node reports the health of the cluster to Prometheus"}
      # All problems of `eider cluster health`, including those of nodes that Prometheus does not know.
      - alert: EiderCriticalProblem
        expr: max by (job, code) (eider_problems{severity="critical"}) > 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "the cluster has the problem {{ $labels.code }}; see eider cluster health"}
      - alert: EiderProblem
        expr: max by (job, code) (eider_problems{severity="warning"}) > 0
        for: 15m
        labels: {severity: warn}
        annotations: {summary: "the cluster has the problem {{ $labels.code }}; see eider cluster health"}
