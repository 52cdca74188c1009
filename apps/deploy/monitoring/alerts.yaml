# Alerts for Coracle clusters. Each description says what has happened, and then what to do.
# Critical alerts mean that clients are affected, or will be soon.
# The rules serve every service: in their commands, replace `coracle` with your own binary.
groups:
  - name: coracle
    rules:
      # ---- Does the cluster work? ----
      - alert: CoracleNoServers
        expr: absent(up{job=~"coracle.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus knows of no Coracle server at all"
          description: >-
            In Kubernetes, all pods have gone: `kubectl get statefulset,pod,pvc` shows why. Their
            volumes are still there, unless somebody has deleted them. Otherwise the job in
            prometheus.yaml has no targets, or a name that does not begin with `coracle`.

      - alert: CoracleClusterGone
        expr: >-
          (count by (job) (last_over_time(up{job=~"coracle.*"}[1d]))
          unless count by (job) (up{job=~"coracle.*"}))
          and on () count(up{job=~"coracle.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: all servers have gone"
          description: >-
            Prometheus knew this cluster within the last day, and now has no targets for it. See
            CoracleNoServers. The alert ends when the cluster is back, or after a day.

      # Pods that have gone are no targets any more, but the others still count them as voters.
      # A read replica that is down cannot say what it is, so the others tell how many targets do
      # not vote. Each `or` supplies a value where servers are down.
      - alert: CoracleMajorityDown
        expr: >-
          sum by (job) (
            0 * up{job=~"coracle.*"} and on (job, instance) coracle_raft_is_read_replica == 1
            or up{job=~"coracle.*"})
          <= (
            max by (job) (coracle_raft_voters) > count by (job) (up)
              - max by (job) (coracle_raft_members - coracle_raft_voters)
            or count by (job) (up) - max by (job) (coracle_raft_members - coracle_raft_voters)
            or count by (job) (up)) / 2
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: only {{ $value }} voters run, which is not a majority"
          description: >-
            The cluster answers no writes, and only local reads. Read replicas do not count. Nothing
            that was acknowledged is lost while the disks are intact. Start the missing voters;
            their logs say why they ended. If most disks are lost, see docs/operate/restore.md, and
            start no server with an empty directory before.

      - alert: CoracleNoLeader
        expr: max by (job) (coracle_raft_role{role="leader"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: no server leads"
          description: >-
            Servers run, but cannot elect a leader, so writes and linearizable reads wait. An
            election usually takes less than a second. Does a majority of the voters run (`coracle
            members --health`)? Can they reach each other? Their logs name peers that are
            `unreachable`. Do all have valid certificates, and the same --members? A new cluster
            waits until all its servers have started (`awaits_members`).

      - alert: CoracleSafetyViolated
        expr: >-
          sum by (job, instance) (coracle_raft_ignored_messages_total{
          reason=~"second_leader|deletes_committed"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} got a message that no correct server sends"
          description: >-
            Two servers disagree about committed data. One of them has probably lost a part of its
            disk, or runs on an old copy of its directory. The log of {{ $labels.instance }} names
            the sender (`ignored_message`, level `error`). Make a backup now (`coracle backup`).
            Then check the disks of both, compare the states of the servers (`coracle verify`, or
            `coracle dump` for the store), and replace the wrong server (`coracle replace`).

      - alert: CoracleTwoClusters
        expr: count by (job) (count by (job, cluster_id) (coracle_raft_cluster_info)) > 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the servers belong to {{ $value }} different clusters"
          description: >-
            Clients read and write different data, depending on the server that they ask. Either a
            server has started on an empty volume, or the old cluster is back after a restore.
            `coracle status` shows the cluster of each. Stop the servers of the wrong one, and keep
            their directories: see "Two clusters" in docs/operate/restore.md.

      - alert: CoracleLogTimeAhead
        expr: min by (job) (coracle_raft_log_time_ahead_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: commands are dated {{ $value | humanizeDuration }} ahead"
          description: >-
            Log time is ahead of the clocks of all servers: they were once ahead, or are now
            behind. Check NTP. Log time never goes back, and makes up for it by running an eighth
            slower. Timers are not affected.

      - alert: CoracleDiskFull
        expr: max by (job, instance) (coracle_raft_disk_full) == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no disk space for new commands"
          description: >-
            If this server leads, or most voters have the same problem, all writes fail with
            `disk_full`. Free some space, or enlarge the file system: the server notices by itself.
            If only the leader is affected, let another server lead: `coracle transfer`.

      - alert: CoracleCommandsFail
        expr: >-
          sum by (job, reason) (rate(coracle_raft_propose_failures_total{
          reason=~"outcome_unknown|disk_full|not_leader|other"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: commands fail because of {{ $labels.reason }}"
          description: >-
            Clients repeat most of these commands, so users may only see that writes take longer. Is
            there a leader, and does it stay the same? See the first rows of the dashboard.

      # ---- Will it survive the next failure? ----
      - alert: CoracleServerDown
        expr: up{job=~"coracle.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            If it is one of three voters, the cluster does not survive another failure. If it is a
            read replica, its clients are affected, and no upgrade is finalized. Does the
            process run? If it ended with status 78, its last log line says what to do, and a
            restart does not help. If it runs, can Prometheus reach its --http address?

      - alert: CoracleServerMissing
        expr: count by (job) (up{job=~"coracle.*"}) < max by (job) (coracle_raft_members)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: Prometheus finds only {{ $value }} of the members"
          description: >-
            `coracle members` lists all. In Kubernetes, a pod without an address is no target:
            `kubectl describe pod` shows why it is pending. Otherwise add the server to the targets
            in prometheus.yaml, or remove it from the cluster if it is gone (`coracle remove`).

      - alert: CoracleServerWithoutLeader
        expr: coracle_raft_has_leader == 0 and on (job) max by (job) (coracle_raft_has_leader) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear from the leader"
          description: >-
            The others have a leader. This server answers only local reads, from data that grows
            stale. If it is a voter, it does not count when another voter fails.
            Compare its log with the leader's: one of the two calls the other
            `unreachable`, or gives the reason why it refuses it. If it has `awaits_addition` or
            `not_a_member`, add it: `coracle add` or `coracle replace`.

      - alert: CoracleServerLags
        expr: >-
          coracle_raft_applied_index
          < on (job) group_left () max by (job) (coracle_raft_commit_index offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lags by more than a minute"
          description: >-
            It still applies what the others had committed a minute ago. After a restart, or on a
            new disk, that is normal for a while. If it does not catch up, compare its disk, its
            network and its CPU with those of the others.

      - alert: CoracleServerDoesNotVote
        expr: >-
          max by (job) (coracle_raft_members - coracle_raft_voters - coracle_raft_read_replicas) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has members that do not vote yet"
          description: >-
            A server that was added or replaced votes as soon as it has caught up. `coracle members`
            shows which one has not. Does it run? See its log, and CoracleServerLags.

      # A leader with the earlier binary knows nothing of the upgrade, but any newer
      # server notices that it knows more than the cluster.
      - alert: CoracleUpgradeUnfinished
        expr: >-
          max by (job) (coracle_raft_known_release - coracle_raft_release) > 0
          or max by (job) (coracle_raft_known_behaviour - coracle_raft_behaviour) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has not finalized its upgrade for a day"
          description: >-
            At least one member keeps it back. The page at the --http address of a server says which
            one, and so does `coracle status` (`waits_for`). If it is down, start it, or remove it if
            it is gone for good (`coracle remove`). If it runs the earlier program, replace that. If
            it has --keep-release or --keep-behaviour, restart it without,
            unless you may still want to go back.

      # ---- Is something about to go wrong? ----
      - alert: CoracleManyElections
        expr: max by (job) (increase(coracle_raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanize }} changes of the leader in 15 minutes"
          description: >-
            Each change delays clients. Upgrades cause one or two of them. Otherwise find out why
            leaders give up: `coracle_raft_step_downs_total` has the reasons. `stalled_disk`:
            something else uses the disk. `no_quorum`: the network, or a process that gets no CPU
            time.

      - alert: CoracleSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (
          rate(coracle_file_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: each sync takes {{ $value | humanizeDuration }}"
          description: >-
            Each write waits for a sync on a majority of the voters, and a leader whose disk stores
            nothing for 0.3 s gives up. A read replica only falls behind. Use an SSD of its own for
            the data, and look for other programs that write to it.

      - alert: CoracleBusyLoop
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (
          rate(coracle_loop_iteration_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the event loop pauses {{ $value | humanizeDuration }}"
          description: >-
            Meanwhile it answers nobody, and its peers may take it for dead. Does the machine have
            enough CPU time, or does a container limit it? Otherwise find out which task takes so
            long: its --http address lists them at /tasks.

      - alert: CoracleRefusesWork
        expr: >-
          sum by (job, limit) (rate(coracle_limit_refusals_total{
          limit!~"bad_message|silence_max|(body|message|command)_bytes_max"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: clients are refused because of {{ $labels.limit }}"
          description: >-
            The cluster gets more than it can take. docs/operate/overload.md says what to do for
            each limit.

      - alert: CoracleDiskFillsUp
        expr: coracle_raft_disk_used_ratio >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the disk in use"
          description: >-
            Delete data or enlarge the file system now: a full disk takes no deletes either.

      - alert: CoracleMemoryFillsUp
        expr: process_resident_memory_bytes / coracle_memory_limit_bytes >= 0.75
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the memory in use"
          description: >-
            All servers hold the same state, and would be killed together. Delete data, or give them
            more memory. The process keeps the memory of deleted data until it is restarted.

      - alert: CoracleQuotaFillsUp
        expr: max by (job) (coracle_map_bytes / (coracle_map_quota_bytes > 0)) >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $value | humanizePercentage }} of the quota in use"
          description: >-
            At 100 %, writes fail with `disk_full`. Delete keys, or raise --quota on all servers.

      - alert: CoracleFewFileDescriptors
        expr: process_open_fds{job=~"coracle.*"} / process_max_fds{job=~"coracle.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of descriptors in use"
          description: >-
            At 100 %, new clients have to wait. Find the clients that keep connections open, or
            raise the limit (`LimitNOFILE=` in systemd).

      - alert: CoracleCertificateExpires
        expr: >-
          coracle_certificate_expiry_timestamp_seconds - time()
          and (coracle_certificate_renewal_timestamp_seconds > 0) < time()
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: certificate expires in {{ $value | humanizeDuration }}"
          description: >-
            After that, the other servers and all clients refuse this one. Renew the certificates as
            docs/operate/cluster.md says. Running servers use the new files by themselves.

      # A server ends when its disk does not store what it must, and then counts from 0 again.
      - alert: CoracleRestarts
        expr: changes(process_start_time_seconds{job=~"coracle.*"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been restarted {{ $value }} times in half an hour"
          description: >-
            The last lines of its log before each start say why it has ended. If it could not write
            or sync a file, replace the disk, and then the server (`coracle replace`). If there is no
            such line, the system has ended it: look for too little memory (`dmesg`). For
            state_machine_crashed, see docs/operate/bugs.md.

      - alert: CoracleReplicasDiffer
        expr: coracle_raft_differing_replicas > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has other results or another state than a peer"
          description: >-
            Answers depend on which server a client asks. Halt any upgrade, and restart nothing yet:
            `coracle status` names the first entry that differs. See "Replicas differ" in
            docs/operate/bugs.md.

      - alert: CoracleServiceThrows
        expr: sum by (job, method) (increase(coracle_service_exceptions_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: {{ $labels.method }} has thrown an exception"
          description: >-
            Its client got internal_error, and a command may have changed a part of the state. The
            log event command_threw names the entry: replay it as docs/operate/bugs.md says.

      - alert: CoracleMigrationFails
        expr: max by (job) (coracle_service_migration_failed) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a migration has thrown an exception, and stays unfinished"
          description: >-
            The service goes on, and repeats the call. `coracle status` shows the exception. See
            "A migration fails" in docs/operate/bugs.md.

      - alert: CoracleDiskFails
        expr: >-
          sum by (job, instance) (increase(
          coracle_file_failures_total{operation=~"read|write|sync"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the disk has refused to read or to write"
          description: >-
            The server's log has the reason. If the disk is full, the server waits for space: see
            "Full disk" in docs/operate/cluster.md. After any other error, replace the disk, and
            then the server (`coracle replace`).
