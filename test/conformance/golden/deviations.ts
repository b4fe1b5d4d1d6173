// This module lists the golden cases whose replay deliberately differs from the recording, with the
// reason. Each is also listed in docs/reference/compatibility.md. An entry that is no longer needed
// fails its test.

export type ClientServerPair = `${'tsctl' | 'etcdctl'} with ${'bundled' | 'etcd'}`

type Table = Readonly<Record<string, string>>

/** Deliberate differences of tsctl, with any server. */
const tsctlDeviations: Table = {
  'misc: misc/bad-env-value': 'a variable that cannot be read is an error',
  'misc: misc/alarm-unknown-sub': 'an unknown subcommand is an error',
  'snapshot: snapshot/restore-no-hash': 'a line above the error describes the file',
  'txn: txn/compare-lease': 'compares of leases work',
  'snapshot: snapshot/status-garbage':
    'a damaged file is reported with the offset and the actual and expected values',
}

/** Maps `group: case` to the reason, for each combination of client and server. */
export const deviations: Readonly<Record<ClientServerPair, Table>> = {
  'tsctl with bundled': tsctlDeviations,
  'tsctl with etcd': tsctlDeviations,
  'etcdctl with bundled': {},
  'etcdctl with etcd': {},
}
