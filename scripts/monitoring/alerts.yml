# Alerts about an hb cluster, for Prometheus: name this file under rule_files, and
# scrape every node's /metrics as job "hb" ([metrics] listen in hb.toml, or the
# local socket through a proxy). Each page says what to do; a warning can wait for
# the morning. What hb check and hb doctor warn of, too, has their limits.
groups:
  - name: hb
    rules:
      - alert: HbClusterSilent
        expr: absent(up{job="hb"} == 1)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "No node gives metrics: the whole cluster is silent, or is not scraped"
          action: "On any member: hb status. If it answers there: the way from here to it, and [metrics] listen in hb.toml."
      - alert: HbNodeSilent
        expr: up{job="hb"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics"
          action: "On that machine: hb status, then journalctl -u hb."
      # A node that answers between its crashes resets the waits of HbNodeSilent and HbMemberDown.
      - alert: HbNodeRestarts
        expr: changes(process_start_time_seconds{job="hb"}[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in a quarter of an hour"
          action: "On that machine: journalctl -u hb says why the node ends."
      - alert: HbNoLeader
        expr: max(hb_cluster_has_leader{job="hb"}) == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "No node knows a leader: nothing can be agreed on, no task starts"
          action: "hb status says why and what to do; hb probe --mesh shows which members reach each other. If a majority of the voters is lost for good: hb recover."
      - alert: HbCutOff
        expr: hb_cluster_has_leader{job="hb"} == 0 and on() max(hb_cluster_has_leader{job="hb"}) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} knows no leader, others do"
          action: "On that machine: hb status, hb probe."
      - alert: HbIsolated
        expr: hb_isolated{job="hb"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} hears no other member"
          action: "On that machine: ip addr, the firewall (UDP and TCP 7117), hb probe."
      # Each node is judged by itself, so that the brief problems of a rolling restart do not add up.
      - alert: HbCritical
        expr: max without (severity) (hb_problems_by_severity{job="hb",severity="critical"}) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "hb check is critical on {{ $labels.instance }}"
          action: "On that machine: hb status names the problem, and says what to do."
      - alert: HbProblem
        expr: hb_problems{job="hb",code=~"damage|config|clock|results-lost"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports the problem {{ $labels.code }}"
          action: "On that machine: hb status says what to do; hb-problems(7) explains the code."
      - alert: HbMemberDown
        expr: max(hb_members_agreed{job="hb",state="down"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members are down"
          action: "hb members --agreed --status down names them. A machine that will not come back: hb forget, unless it joined with --forget-after."
      - alert: HbLinkBroken
        expr: max(hb_links_broken{job="hb"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} links between members are broken"
          action: "hb status names them; hb doctor on either end tells a firewall from loss, MTU or a one-way cut."
      - alert: HbMemberImpaired
        expr: max(hb_members_impaired{job="hb"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members are up, but get no tasks"
          action: "hb status names them and says why. On that machine: hb doctor."
      - alert: HbNothingToSpare
        expr: max(hb_cluster_voters{job="hb"}) > 1 and max(hb_cluster_voters{job="hb"}) < 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "There are only {{ $value }} voters: the loss of one stops the cluster"
          action: "Add a machine, or bring one back: hb voters."
      - alert: HbLeaderChanges
        expr: max(increase(hb_leader_changes_total{job="hb"}[15m])) > 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader changes again and again"
          action: "Look for slow disks (hb_log_sync_seconds), pauses (hb_pauses_total) and losses on the network (hb probe --mesh)."
      - alert: HbBehind
        expr: hb_log_commit_index{job="hb"} - hb_log_applied_index{job="hb"} > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind the log"
          action: "hb log status; is its processor or its disk busy?"
      - alert: HbDiskSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(hb_log_sync_seconds_bucket{job="hb"}[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write"
          action: "Every entry of the log waits for the disks of a majority: move the voter (hb voters demote), or the directory."
      - alert: HbDiskStalled
        expr: hb_disk_stalled{job="hb"} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} does not finish a write"
          action: "dmesg; df on its data directory."
      - alert: HbDiskFull
        expr: hb_disk_free_bytes{job="hb"} < 1024 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full; when it is, the node takes nothing any more"
          action: "Make room, or move the data directory."
      - alert: HbCertificateEnds
        expr: hb_certificate_expiry_timestamp_seconds{job="hb"} - time() < 15 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}, and was not renewed a month before its end as it should"
          action: "Is there a leader, and a voter that holds the authority's key? hb status, journalctl -u hb."
      - alert: HbTasksWait
        expr: max(min_over_time(hb_tasks_queued{job="hb"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks or more have waited for half an hour"
          action: "hb tasks --status queued; hb task show ID says why one waits."
      - alert: HbPoolWithoutWorkers
        expr: max by (pool) (hb_pool_tasks_waiting{job="hb"}) > 0 and max by (pool) (hb_pool_workers{job="hb"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Tasks have waited for a quarter of an hour, and the pool {{ $labels.pool }} has no worker"
          action: "Check what starts the pool's machines, and that their token is valid: hb token list."
      - alert: HbTokenExpires
        expr: max(hb_problems{job="hb",code="token-expires"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A join token that machines still use will expire soon"
          action: "hb status names it. Create a new one, and give it to whatever starts the machines."
      - alert: HbTasksLost
        expr: max(increase(hb_tasks_ended_total{job="hb",status="unknown"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Nobody knows how {{ $value }} tasks ended"
          action: "hb tasks --status unknown: a member was lost that ran a task with --once. Look what it did before it is run again: hb task retry."
      - alert: HbLockNotHeld
        expr: max by (name) (max_over_time(hb_lock_held{job="hb"}[1h])) unless max by (name) (hb_lock_held{job="hb"}) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Nobody holds the lock {{ $labels.name }}: its service runs nowhere"
          action: "hb events --since 1h says why the last holder stopped; hb lock --list shows who waits, and who is ready. If nobody waits, this alert resolves after an hour, although the service still runs nowhere."
      - alert: HbLockNoStandby
        expr: max by (name) (hb_lock_standbys{job="hb"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "No machine is ready to take over the lock {{ $labels.name }}"
          action: "hb lock --list shows who waits; the journal of the service on a standby says why it is not ready."
      - alert: HbScheduleFailing
        expr: max by (name) (hb_schedule_failing{job="hb"} unless on (name, instance) hb_schedule_paused{job="hb"} == 1) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The last run of the schedule {{ $labels.name }} failed"
          action: "hb schedule show lists its last runs; hb logs with its name has what it printed."
      - alert: HbScheduleOverdue
        expr: max by (name) (hb_schedule_overdue_timestamp_seconds{job="hb"}) < time()
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The schedule {{ $labels.name }} has not succeeded within its --overdue-after"
          action: "hb schedule show says whether it is paused, still runs or fails; hb status whether the cluster has a leader."
      - alert: HbStrangers
        expr: sum by (instance) (rate(hb_refused_total{job="hb",reason=~"unsealed|forged|malformed"}[10m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets packets that no member has sealed"
          action: "journalctl -u hb names the sources: another cluster on the same network, a node without credentials, or somebody who tries."
      - alert: HbOverloaded
        expr: rate(hb_datagrams_lost_total{job="hb"}[5m]) > 1 or increase(hb_pauses_total{job="hb"}[10m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} comes too late to its work: it will be suspected"
          action: "hb top; is the machine overloaded, or its virtual machine stopped for backups? drain it: hb drain."
      - alert: HbFiles
        expr: process_open_fds{job="hb"} / process_max_fds{job="hb"} > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has nearly as many files open as it may"
          action: "ss -xp shows who holds connections to the local socket."
