# Alert rules for Prometheus; see docs/operations/Monitoring.md.
# The name of the scrape job contains "conclave". Servers with equal labels job, namespace and ensemble are one ensemble.
groups:
  - name: conclave
    rules:
      - alert: ConclaveNoTargets
        expr: |
          absent(up{job=~".*conclave.*"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus knows no Conclave server.
          description: Check that the pods exist and have addresses, and that the name of their scrape job contains "conclave".

      # Service discovery drops a pod that is deleted or has no address, so its series `up` ends instead of becoming 0.
      # This rule therefore remembers each ensemble for a day. Silence it for a day if you remove or rename an ensemble.
      - alert: ConclaveNoLeader
        expr: |
          count by (job, namespace, ensemble) (count_over_time(up{job=~".*conclave.*"}[1d]))
          unless count by (job, namespace, ensemble) (conclave_serving{job=~".*conclave.*"} == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No reachable server has a quorum.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: Start the servers that are down or missing. The logs name the peers that cannot be reached."

      # A target that vanishes may have been removed on purpose. If it is still a voter, ConclaveVoterMissing reports it.
      - alert: ConclaveServerDown
        expr: |
          up{job=~".*conclave.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The server cannot be scraped.
          description: "{{ $labels.instance }}: Check its process and the end of its log."

      # systemd, Docker and Kubernetes can restart a crashed server too quickly for ConclaveServerDown to fire.
      - alert: ConclaveFrequentRestarts
        expr: |
          changes(process_start_time_seconds{job=~".*conclave.*"}[30m]) > 4
        labels:
          severity: warning
        annotations:
          summary: The server restarted more than four times in 30 minutes.
          description: "{{ $labels.instance }}: Read the log of its previous run, and check whether it ran out of memory."

      - alert: ConclaveNotServing
        expr: |
          conclave_serving{job=~".*conclave.*"} == 0
          unless conclave_healing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The server runs without a quorum.
          description: "{{ $labels.instance }}: Check its quorum and election ports, and its list of servers."

      - alert: ConclaveHealingStuck
        expr: |
          conclave_healing{job=~".*conclave.*"} == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The server still waits for its data.
          description: "{{ $labels.instance }}: It needs the other voters. Start those that are down."

      - alert: ConclaveVoterMissing
        expr: |
          min by (job, namespace, ensemble) (
            quorum_size{job=~".*conclave.*"} - 1 - synced_followers and conclave_serving == 1
          ) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A voter does not follow the leader.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: The ensemble tolerates fewer failures. Stop no other server."

      - alert: ConclaveFrequentElections
        expr: |
          increase(unavailable_time_count{job=~".*conclave.*"}[15m]) > 6
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The server rejoined more than six times in 15 minutes.
          description: "{{ $labels.instance }}: Look for packet loss, CPU limits and disk stalls."

      # The threshold grows with the load: the lag must also exceed what the leader commits in a second.
      - alert: ConclaveFollowerBehind
        expr: |
          conclave_follower_lag_transactions{job=~".*conclave.*"} > 100
          > ignoring (server) group_left rate(commit_count[2m])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A follower lags by over 100 transactions and a second of writes.
          description: "{{ $labels.instance }}: Check the disk and the network of server {{ $labels.server }}."

      # The threshold grows with the load: more requests must wait than the server answers in a second.
      - alert: ConclaveRequestsQueued
        expr: |
          outstanding_requests{job=~".*conclave.*"} > 10 > rate(packets_sent[2m])
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Over ten requests wait, more than a second of work.
          description: "{{ $labels.instance }}: Check the leader, and the disks of a quorum."

      - alert: ConclaveDiskStalled
        expr: |
          conclave_disk_wait_seconds{job=~".*conclave.*"} > 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Writes wait over a second for their sync.
          description: "{{ $labels.instance }}: Check the device of dataLogDir."

      - alert: ConclaveDiskSlow
        expr: |
          rate(fsynctime_sum{job=~".*conclave.*"}[5m]) / rate(fsynctime_count[5m]) > 100
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A sync takes over 100 ms on average.
          description: "{{ $labels.instance }}: Give dataLogDir a device of its own."

      - alert: ConclaveDiskFilling
        expr: |
          conclave_disk_free_bytes{job=~".*conclave.*"} / conclave_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Less than a tenth of the disk is free.
          description: "{{ $labels.instance }}: Purge old snapshots or enlarge the volume. A full disk ends the server."

      - alert: ConclaveSnapshotPostponed
        expr: |
          conclave_snapshot_postponed{job=~".*conclave.*"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A snapshot finds no room.
          description: "{{ $labels.instance }}: Free disk space or file descriptors. The log says which."

      # Up to a quarter is reserved for storage and other servers, so clients may be refused from 75% on.
      - alert: ConclaveDescriptorsLow
        expr: |
          open_file_descriptor_count{job=~".*conclave.*"} / max_file_descriptor_count > 0.7
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Over 70% of the file descriptors are in use.
          description: "{{ $labels.instance }}: Raise the limit, or find the client that leaks connections."

      - alert: ConclaveConnectionsRejected
        expr: |
          increase(connection_rejected{job=~".*conclave.*"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Clients keep being refused for a limit.
          description: "{{ $labels.instance }}: Check maxClientCnxns, maxCnxns and the connection throttle."

      # The second condition finds a mismatch during startup, when the first scrape already sees a count above 0.
      - alert: ConclaveDigestMismatch
        expr: |
          increase(digest_mismatches_count{job=~".*conclave.*"}[1h]) > 0
          or (
            digest_mismatches_count{job=~".*conclave.*"} > 0
            unless digest_mismatches_count == last_over_time(digest_mismatches_count[1d] offset 1h)
          )
        labels:
          severity: critical
        annotations:
          summary: The tree differed from its digest within the last hour.
          description: "{{ $labels.instance }}: Read the log, and check memory and disk. A standalone server cannot heal itself."

      - alert: ConclaveLoginsFailing
        expr: |
          increase(auth_failed_count{job=~".*conclave.*"}[5m]) + increase(unsuccessful_handshake[5m]) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Over ten logins or TLS handshakes fail in five minutes.
          description: "{{ $labels.instance }}: The log names the refused peer and the reason."

      # Lower the threshold if your certificates are short-lived.
      - alert: ConclaveCertificateExpiring
        expr: |
          conclave_certificate_end_seconds{job=~".*conclave.*"} - time() < 7 * 86400
          or conclave_authority_end_seconds{job=~".*conclave.*"} - time() < 7 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A certificate or CA expires within a week.
          description: "{{ $labels.instance }}: Replace it in the store that the label names."

      - alert: ConclaveCRLExpiring
        expr: |
          conclave_crl_end_seconds{job=~".*conclave.*"} - time() < 6 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A CRL expires within six hours.
          description: "{{ $labels.instance }}: Put a new one into the trust store."

      - alert: ConclaveAuditLinesLost
        expr: |
          increase(conclave_audit_lost_lines{job=~".*conclave.*"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: The audit log has lost lines.
          description: "{{ $labels.instance }}: Check its file and its disk."

      - alert: ConclaveLockWait
        expr: |
          max by (job, namespace, ensemble) (
            conclave_lock_longest_wait_seconds{job=~".*conclave.*"} and conclave_serving == 1
          ) > 15 * 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A client has waited 15 minutes for a lock.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: The console shows the holder."

      - alert: ConclaveSemaphoreWait
        expr: |
          max by (job, namespace, ensemble) (
            conclave_semaphore_longest_wait_seconds{job=~".*conclave.*"} and conclave_serving == 1
          ) > 15 * 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A client has waited 15 minutes for a lease.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: The console shows the holders."

      - alert: ConclaveQueueWait
        expr: |
          max by (job, namespace, ensemble) (
            conclave_queue_longest_wait_seconds{job=~".*conclave.*"} and conclave_serving == 1
          ) > 15 * 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A due item has waited 15 minutes.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: Check the consumers. The console shows the queue."

      - alert: ConclaveDeadLetters
        expr: |
          max by (job, namespace, ensemble) (
            conclave_queue_dead_letters{job=~".*conclave.*"} and conclave_serving == 1
          ) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A queue has dead letters.
          description: "{{ $labels.job }} {{ $labels.namespace }} {{ $labels.ensemble }}: The console shows why they have failed. Retry or remove them."
