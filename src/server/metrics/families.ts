// This module lists every Prometheus metric family that a member exposes, with its help text,
// grouped by type. The names are etcd's, because dashboards and alerts depend on them.

export const families = {
  counter: {
    etcd_debugging_lease_granted_total: 'The total number of granted leases.',
    etcd_debugging_lease_renewed_total: 'The number of renewed leases.',
    etcd_debugging_lease_revoked_total: 'The total number of revoked leases.',
    etcd_debugging_mvcc_db_compaction_keys_total:
      'Total number of records that compactions removed.',
    etcd_debugging_mvcc_events_total: 'Total number of events sent by this member.',
    etcd_debugging_server_lease_expired_total: 'The total number of expired leases.',
    etcd_mvcc_delete_total: 'Total number of deletes seen by this member.',
    etcd_mvcc_put_total: 'Total number of puts seen by this member.',
    etcd_mvcc_range_total: 'Total number of ranges seen by this member.',
    etcd_mvcc_txn_total: 'Total number of txns seen by this member.',
    etcd_network_client_grpc_received_bytes_total:
      'The total number of bytes received from grpc clients.',
    etcd_network_client_grpc_sent_bytes_total: 'The total number of bytes sent to grpc clients.',
    etcd_network_disconnected_peers_total: 'The total number of disconnected peers.',
    etcd_network_peer_received_bytes_total: 'The total number of bytes received from peers.',
    etcd_network_peer_received_failures_total: 'The total number of receive failures from peers.',
    etcd_network_peer_sent_bytes_total: 'The total number of bytes sent to peers.',
    etcd_network_peer_sent_failures_total: 'The total number of send failures from peers.',
    etcd_network_snapshot_receive_failures: 'Total number of receive failures of snapshots.',
    etcd_network_snapshot_receive_success: 'Total number of successful snapshot receives.',
    etcd_network_snapshot_send_failures: 'Total number of send failures of snapshots.',
    etcd_network_snapshot_send_success: 'Total number of successful snapshot sends.',
    etcd_server_client_requests_total: 'The total number of client requests per client version.',
    etcd_server_health_failures: 'The number of failed health checks.',
    etcd_server_health_success: 'The number of successful health checks.',
    etcd_server_healthchecks_total: 'The total number of each kind of healthcheck.',
    etcd_server_heartbeat_send_failures_total:
      'The total number of leader heartbeats sent late (likely overloaded from slow disk).',
    etcd_server_leader_changes_seen_total: 'The number of leader changes seen.',
    etcd_server_learner_promote_successes: 'The number of promoted learners.',
    etcd_server_proposals_failed_total: 'The number of failed proposals seen.',
    etcd_server_read_indexes_failed_total: 'The total number of failed read indexes seen.',
    etcd_server_slow_apply_total:
      'The total number of slow apply requests (likely overloaded from slow disk).',
    etcd_server_slow_read_indexes_total: 'The total number of read indexes that timed out.',
    grpc_server_handled_total:
      'Total number of RPCs completed on the server, regardless of success or failure.',
    grpc_server_msg_received_total: 'Total number of RPC stream messages received on the server.',
    grpc_server_msg_sent_total: 'Total number of gRPC stream messages sent by the server.',
    grpc_server_started_total: 'Total number of RPCs started on the server.',
    process_cpu_seconds_total: 'Total user and system CPU time spent in seconds.',
    process_network_receive_bytes_total: 'Bytes received in the network namespace of this process.',
    process_network_transmit_bytes_total: 'Bytes sent in the network namespace of this process.',
  },
  gauge: {
    etcd_cluster_version: 'The cluster version, as a label. The value is 1.',
    etcd_debugging_auth_revision: 'The current revision of auth store.',
    etcd_debugging_mvcc_compact_revision: 'The revision of the last compaction.',
    etcd_debugging_mvcc_current_revision: 'The current revision of the store.',
    etcd_debugging_mvcc_db_compaction_last:
      'The unix time of the last db compaction. Resets to 0 on start.',
    etcd_debugging_mvcc_keys_total: 'Total number of keys.',
    etcd_debugging_mvcc_pending_events_total: 'Total number of pending events to be sent.',
    etcd_debugging_mvcc_slow_watcher_total: 'Total number of unsynced slow watchers.',
    etcd_debugging_mvcc_total_put_size_in_bytes:
      'Total size of the stored keys and values in bytes.',
    etcd_debugging_mvcc_watch_stream_total: 'Total number of watch streams.',
    etcd_debugging_mvcc_watcher_total: 'Total number of watchers.',
    etcd_debugging_server_alarms: 'The alarms of each member. 1 if the alarm is active.',
    etcd_disk_wal_write_bytes_total: 'Total number of bytes written in WAL.',
    etcd_mvcc_db_total_size_in_bytes: 'Size of the database, allocated, in bytes.',
    etcd_mvcc_db_total_size_in_use_in_bytes: 'Size of the database, in use, in bytes.',
    etcd_network_active_peers: 'The current number of active peer connections.',
    etcd_network_known_peers: 'The current number of known peers.',
    etcd_network_snapshot_receive_inflights_total: 'Total number of inflight snapshot receives.',
    etcd_network_snapshot_send_inflights_total: 'Total number of inflight snapshot sends.',
    etcd_server_feature_enabled: 'Whether or not a feature is enabled. 1 if so, 0 otherwise.',
    etcd_server_has_leader: 'Whether or not a leader exists. 1 if so, 0 otherwise.',
    etcd_server_healthcheck: 'The result of each kind of healthcheck.',
    etcd_server_id: 'Server or member ID in hexadecimal format. 1 for current ID.',
    etcd_server_is_leader: 'Whether or not this member is a leader. 1 if so, 0 otherwise.',
    etcd_server_is_learner: 'Whether or not this member is a learner. 1 if so, 0 otherwise.',
    etcd_server_proposals_applied_total: 'The number of consensus proposals applied.',
    etcd_server_proposals_committed_total: 'The number of consensus proposals committed.',
    etcd_server_proposals_pending: 'The number of pending proposals to commit.',
    etcd_server_quota_backend_bytes: 'Backend storage quota size in bytes.',
    etcd_server_snapshot_apply_in_progress_total:
      '1 if the server is applying the incoming snapshot. 0 if none.',
    etcd_server_version: 'Which version is running. 1 for current version.',
    os_fd_limit: 'The file descriptor limit.',
    os_fd_used: 'The number of used file descriptors.',
    process_max_fds: 'Maximum number of open file descriptors.',
    process_open_fds: 'Number of open file descriptors.',
    process_resident_memory_bytes: 'Resident memory size in bytes.',
    process_start_time_seconds: 'Start time of the process since unix epoch.',
    process_virtual_memory_bytes: 'Virtual memory size in bytes.',
    process_virtual_memory_max_bytes: 'Maximum amount of virtual memory available in bytes.',
  },
  histogram: {
    etcd_debugging_lease_ttl_total: 'Bucketed histogram of lease TTLs.',
    etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds:
      'Bucketed histogram of how long compactions block other requests.',
    etcd_debugging_mvcc_db_compaction_total_duration_milliseconds:
      'Bucketed histogram of the total duration of compactions.',
    etcd_debugging_snap_save_total_duration_seconds:
      'The total latency distributions of saving a .snap file.',
    etcd_disk_backend_commit_duration_seconds:
      'The latency distributions of writing the database to disk, as a whole.',
    etcd_disk_backend_snapshot_duration_seconds:
      'The latency distribution of sending the database to clients.',
    etcd_disk_wal_fsync_duration_seconds: 'The latency distributions of fsync called by WAL.',
    etcd_mvcc_hash_duration_seconds: 'The latency distribution of hashes of the database.',
    etcd_mvcc_hash_rev_duration_seconds: 'The latency distribution of hashes of a revision.',
    etcd_network_peer_round_trip_time_seconds: 'Round-Trip-Time histogram between peers.',
    etcd_network_snapshot_receive_total_duration_seconds:
      'Total latency distributions of snapshot receives.',
    etcd_network_snapshot_send_total_duration_seconds:
      'Total latency distributions of snapshot sends.',
    etcd_server_apply_duration_seconds: 'The latency distributions of applies.',
    etcd_server_request_duration_seconds: 'Response latency distribution in seconds for each type.',
    etcd_snap_db_save_total_duration_seconds:
      'The total latency distributions of receiving and saving a database from the leader.',
    grpc_server_handling_seconds:
      'Histogram of response latency (seconds) of gRPC handled by the server.',
  },
} as const
