// This module lists the golden cases whose replay deliberately differs from the recording, with the
// reason. Each is also listed in docs/reference/compatibility.md or in
// docs/internals/minor-differences.md. An entry that is no longer needed fails its test.

export type ClientServerPair = `${'tsctl' | 'etcdctl'} with ${'bundled' | 'etcd'}`

type Table = Readonly<Record<string, string>>

/** Deliberate differences of tsctl, under both of its names and with any server. */
const tsctlDeviations: Table = {
  'misc: misc/bad-env-value': 'a variable that cannot be read is an error',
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

/** The cases of `ownNameExitCodes` that keep their exit code, with a part of their own error. */
export const ownNameErrors: Readonly<Record<string, string>> = {
  'put/client-too-large': '--max-request-bytes',
}

/** The cases that run as recorded under the name tsctl, and then exit with 1 and this error. */
export const ownNameFailures: Table = Object.fromEntries(
  ['missing/json', 'missing/simple', 'revoked/simple'].map((name) => [
    `lease/keep-alive-${name}`,
    'Error: the lease has ended, or has never existed',
  ]),
)

/** The other cases that differ only under the name tsctl, with their exit code under that name. */
export const ownNameExitCodes: Readonly<Record<string, number>> = {
  // A write prints a table, which etcdctl refuses after the write.
  'member/remove/table': 0,
  'member/update/table': 0,
  'move-leader/table': 0,
  'role/grant/table': 0,
  'txn/failure/table': 0,
  'user/add/table': 0,
  'user/grant-role/table': 0,
  // tsctl chooses one of several endpoints.
  'snapshot/save-two-endpoints': 0,
  // tsctl stops reading at the limit, so its error cannot have the size.
  'put/client-too-large': 1,
  // Any field is a sort target.
  'get/bad-sort-by': 0,
  // The deletion of a range or of every key needs a flag.
  'bin/del/prev-kv-fields': 7,
  'del/prev-kv/range-fields': 7,
  'del/prev-kv/range-simple': 7,
  // The line would give a wrong result.
  'get/range-reversed': 128,
  'get/three-args': 128,
  'member/list/args-ignored': 128,
  'put/three-args': 128,
  'role/grant/empty-prefix': 128,
  'user/add/empty-password-colon': 128,
  // An unknown subcommand is an error.
  'misc/alarm-unknown-sub': 1,
}
