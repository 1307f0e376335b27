# promtool test rules alerts_test.yml: what fires, and what does not.
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: a healthy cluster is quiet
    interval: 15s
    input_series:
      - {series: 'up{job="hb",instance="a"}', values: '1x400'}
      - {series: 'hb_cluster_has_leader{job="hb",instance="a"}', values: '1x400'}
      - {series: 'hb_cluster_voters{job="hb",instance="a"}', values: '3x400'}
      - {series: 'hb_members_agreed{job="hb",instance="a",state="down"}', values: '0x400'}
      - {series: 'hb_tasks_queued{job="hb",instance="a"}', values: '0 5 0x398'}
      - {series: 'hb_leader_changes_total{job="hb",instance="a"}', values: '1x400'}
      - {series: 'hb_log_sync_seconds_bucket{job="hb",instance="a",le="0.001"}', values: '0+10x400'}
      - {series: 'hb_log_sync_seconds_bucket{job="hb",instance="a",le="+Inf"}', values: '0+10x400'}
      - {series: 'hb_certificate_expiry_timestamp_seconds{job="hb",instance="a"}', values: '7776000x400'}
    alert_rule_test:
      - {eval_time: 90m, alertname: HbNoLeader}
      - {eval_time: 90m, alertname: HbMemberDown}
      - {eval_time: 90m, alertname: HbNothingToSpare}
      - {eval_time: 90m, alertname: HbTasksWait}
      - {eval_time: 90m, alertname: HbLeaderChanges}
      - {eval_time: 90m, alertname: HbDiskSlow}
      - {eval_time: 90m, alertname: HbCertificateEnds}
      - {eval_time: 90m, alertname: HbNodeSilent}
  - name: a link and a member fail for a minute, and later for good
    interval: 15s
    input_series:
      - {series: 'hb_links_broken{job="hb",instance="a"}', values: '1x4 0x20 2x40'}
      - {series: 'hb_members_impaired{job="hb",instance="a"}', values: '1x4 0x20 2x40'}
    alert_rule_test:
      - {eval_time: 6m, alertname: HbLinkBroken}
      - {eval_time: 6m, alertname: HbMemberImpaired}
      - eval_time: 15m
        alertname: HbLinkBroken
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "2 links between members are broken"
              action: "hb status names them; hb doctor on either end tells a firewall from loss, MTU or a one-way cut."
      - eval_time: 15m
        alertname: HbMemberImpaired
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "2 members are up, but get no tasks"
              action: "hb status names them and says why. On that machine: hb doctor."
  - name: one node of three knows no leader
    interval: 15s
    input_series:
      - {series: 'hb_cluster_has_leader{job="hb",instance="a"}', values: '1x40'}
      - {series: 'hb_cluster_has_leader{job="hb",instance="b"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: HbNoLeader}
      - eval_time: 5m
        alertname: HbCutOff
        exp_alerts:
          - exp_labels: {severity: page, job: hb, instance: b}
            exp_annotations:
              summary: "b knows no leader, others do"
              action: "On that machine: hb status, hb probe."
  - name: all nodes fall silent at once, and later are not even scraped
    interval: 15s
    input_series:
      - {series: 'up{job="hb",instance="a"}', values: '1x8 0x20 _x100'}
      - {series: 'up{job="hb",instance="b"}', values: '1x8 0x20 _x100'}
    alert_rule_test:
      - {eval_time: 2m, alertname: HbClusterSilent}
      - eval_time: 5m
        alertname: HbClusterSilent
        exp_alerts: &silent
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "No node gives metrics: the whole cluster is silent, or is not scraped"
              action: "On any member: hb status. If it answers there: the way from here to it, and [metrics] listen in hb.toml."
      - {eval_time: 20m, alertname: HbClusterSilent, exp_alerts: *silent}
  - name: nobody knows a leader
    interval: 15s
    input_series:
      - {series: 'hb_cluster_has_leader{job="hb",instance="a"}', values: '1 0x40'}
      - {series: 'hb_cluster_has_leader{job="hb",instance="b"}', values: '0x40'}
    alert_rule_test:
      - {eval_time: 15s, alertname: HbNoLeader}
      - eval_time: 2m
        alertname: HbNoLeader
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "No node knows a leader: nothing can be agreed on, no task starts"
              action: "hb status says why and what to do; hb probe --mesh shows which members reach each other. If a majority of the voters is lost for good: hb recover."
  - name: a slow disk, and a task that nobody knows the end of
    interval: 15s
    input_series:
      - {series: 'hb_log_sync_seconds_bucket{job="hb",instance="a",le="0.001"}', values: '0x200'}
      - {series: 'hb_log_sync_seconds_bucket{job="hb",instance="a",le="0.512"}', values: '0+10x200'}
      - {series: 'hb_log_sync_seconds_bucket{job="hb",instance="a",le="+Inf"}', values: '0+10x200'}
      - {series: 'hb_tasks_ended_total{job="hb",instance="a",status="unknown"}', values: '0x180 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: HbDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The disk of a takes 506.9ms for a write"
              action: "Every entry of the log waits for the disks of a majority: move the voter (hb voters demote), or the directory."
      - {eval_time: 30m, alertname: HbTasksLost}
  - name: a service whose last holder has gone
    interval: 15s
    input_series:
      - {series: 'hb_lock_held{job="hb",instance="a",name="web"}', values: '1x20 stale'}
    alert_rule_test:
      - {eval_time: 4m, alertname: HbLockNotHeld}
      - eval_time: 8m
        alertname: HbLockNotHeld
        exp_alerts:
          - exp_labels: {severity: page, name: web}
            exp_annotations:
              summary: "Nobody holds the lock web: its service runs nowhere"
              action: "hb events --since 1h says why the last holder stopped; hb lock --list shows who waits, and who is ready. If nobody waits, this alert resolves after an hour, although the service still runs nowhere."
  - name: a schedule that fails, becomes overdue and recovers, and a member that lags
    interval: 1m
    input_series:
      - {series: 'hb_schedule_failing{job="hb",instance="a",name="backup"}', values: '0x4 1x20 0x20'}
      - {series: 'hb_schedule_paused{job="hb",instance="a",name="backup"}', values: '0x46'}
      - {series: 'hb_schedule_failing{job="hb",instance="a",name="old"}', values: '1x46'}
      - {series: 'hb_schedule_paused{job="hb",instance="a",name="old"}', values: '1x46'}
      - {series: 'hb_schedule_overdue_timestamp_seconds{job="hb",instance="a",name="backup"}', values: '900x25 9000x20'}
      - {series: 'hb_schedule_overdue_timestamp_seconds{job="hb",instance="b",name="backup"}', values: '900x46'}
    alert_rule_test:
      - {eval_time: 3m, alertname: HbScheduleFailing}
      - eval_time: 8m
        alertname: HbScheduleFailing
        exp_alerts:
          - exp_labels: {severity: warning, name: backup}
            exp_annotations:
              summary: "The last run of the schedule backup failed"
              action: "hb schedule show lists its last runs; hb logs with its name has what it printed."
      - {eval_time: 14m, alertname: HbScheduleOverdue}
      - eval_time: 18m
        alertname: HbScheduleOverdue
        exp_alerts:
          - exp_labels: {severity: page, name: backup}
            exp_annotations:
              summary: "The schedule backup has not succeeded within its --overdue-after"
              action: "hb schedule show says whether it is paused, still runs or fails; hb status whether the cluster has a leader."
      - {eval_time: 30m, alertname: HbScheduleFailing}
      - {eval_time: 30m, alertname: HbScheduleOverdue}
  - name: one of two pools gets no workers, and a token expires
    interval: 15s
    input_series:
      - {series: 'hb_pool_tasks_waiting{job="hb",instance="a",pool="spot"}', values: '3x100'}
      - {series: 'hb_pool_workers{job="hb",instance="a",pool="spot"}', values: '0x100'}
      - {series: 'hb_pool_tasks_waiting{job="hb",instance="a",pool="gpu"}', values: '3x100'}
      - {series: 'hb_pool_workers{job="hb",instance="a",pool="gpu"}', values: '0x20 1x80'}
      - {series: 'hb_problems{job="hb",instance="a",code="token-expires"}', values: '1x100'}
    promql_expr_test:
      - expr: count by (alertname, pool) (ALERTS{alertname=~"HbPool.*|HbToken.*",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="HbPoolWithoutWorkers",pool="spot"}', value: 1}
          - {labels: '{alertname="HbTokenExpires"}', value: 1}
  - name: brief problems on one node after another, and then lasting ones
    interval: 15s
    input_series:
      - {series: 'hb_problems_by_severity{job="hb",instance="a",severity="critical"}', values: '1x2 0x20 1x40'}
      - {series: 'hb_problems_by_severity{job="hb",instance="b",severity="critical"}', values: '0x2 1x2 0x60'}
      - {series: 'hb_problems{job="hb",instance="b",code="damage"}', values: '0x20 1x40'}
    alert_rule_test:
      - {eval_time: 75s, alertname: HbCritical}
    promql_expr_test:
      - expr: count by (alertname, instance, severity) (ALERTS{alertname=~"HbCritical|HbProblem",alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="HbCritical",instance="a",severity="page"}', value: 1}
          - {labels: '{alertname="HbProblem",instance="b",severity="warning"}', value: 1}
  - name: one node keeps crashing, and another is upgraded and rebooted
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="hb",instance="a"}', values: '0 stale 110 stale 230 stale 350 stale 470 stale 590 stale'}
      - {series: 'process_start_time_seconds{job="hb",instance="b"}', values: '0 50 50 stale 230x7'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="HbNodeRestarts",alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{instance="a"}', value: 1}
