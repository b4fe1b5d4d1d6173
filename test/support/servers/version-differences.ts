// Lists where the API of etcd 3.7, which the bundled server implements, differs from the older etcd
// that tests compare it with. This is the only such table for tests that use gRPC or HTTP directly;
// the golden conformance tests have their own for etcdctl's output. Each row gives the release that
// changed the behavior, and the section and keyword in the API reference.
import { isEtcdSince } from './etcd-version.js'

export interface VersionDifference<T> {
  /** The release that introduced the change, such as 3.6. */
  readonly since: string
  readonly reference: string
  readonly before: T
  readonly now: T
}

/**
 * Differences that can be expressed as a value: an error, a body, or whether a field is present.
 */
export const versionDifferences = {
  alarmHeader: {
    since: '3.5',
    reference: '1.4 AlarmResponse.header',
    before: false,
    now: true,
  },
  unknownSortOrder: {
    since: '3.6',
    reference: '2.1 invalid sort option',
    before: 'ok',
    now: 'InvalidArgument: etcdserver: invalid sort option',
  },
  unknownSortTarget: {
    since: '3.6',
    reference: '2.1 invalid sort option',
    before: undefined, // Never send this request to etcd 3.4, because it crashes the server.
    now: 'InvalidArgument: etcdserver: invalid sort option',
  },
  malformedInStream: {
    since: '3.5.10',
    reference: '2.2 gRPC layer',
    before: 'grpc: failed to unmarshal the received message unexpected EOF',
    now: 'grpc: failed to unmarshal the received message: unexpected EOF',
  },
  keysOnlyLease: {
    since: '3.7',
    reference: '3.1 keys_only',
    before: true,
    now: false,
  },
  statusFields: {
    since: '3.6',
    reference: '1.4 StatusResponse 11 to 13',
    before: false,
    now: true,
  },
  health: {
    since: '3.5',
    reference: '4 /health',
    before: '{"health":"true"}',
    now: '{"health":"true","reason":""}',
  },
  gatewayError: {
    since: '3.6',
    reference: '4 JSON gateway, errors',
    before: (code: number, message: string) => ({ error: message, message, code }),
    now: (code: number, message: string) => ({ code, message }) as object,
  },
  gatewayGet: {
    since: '3.6',
    reference: '4 JSON gateway, GET on a POST path',
    before: 405,
    now: 501,
  },
} as const satisfies Record<string, VersionDifference<unknown>>

/** Returns the value of `row` that applies to a server of this version. */
export function byVersion<Before, Now>(
  version: string,
  row: { since: string; before: Before; now: Now },
): Before | Now {
  return isEtcdSince(row.since, version) ? row.now : row.before
}

/**
 * Returns whether two errors can both be right for one transaction, because the installed etcd is
 * older than 3.6, and so checks all puts before the first range.
 */
export const differByCheckOrder = ({ ours, theirs }: Record<'ours' | 'theirs', unknown>): boolean =>
  !isEtcdSince('3.6') &&
  /required revision/.test(`${ours}`) &&
  /(lease|key) not found/.test(`${theirs}`)

export type Fields = Record<string, unknown>

/**
 * A difference that random requests can encounter. `normalize` removes from a response whatever
 * only one of the versions returns.
 */
export interface ResponseDifference {
  readonly since: string
  readonly reference: string
  /** The affected methods, by the client's method names. */
  readonly methods: readonly string[]
  normalize(request: Fields, response: Fields): void
}

export const responseDifferences: readonly ResponseDifference[] = [
  {
    since: '3.6',
    reference: '3.5 HashKV, hash_revision',
    methods: ['hashKV'],
    normalize: (_request, response) => {
      delete response.hash_revision
    },
  },
  {
    since: versionDifferences.keysOnlyLease.since,
    reference: versionDifferences.keysOnlyLease.reference,
    methods: ['range', 'txn'],
    normalize: dropLeases,
  },
]

/**
 * Removes the lease from the results of `keys_only` ranges, including those inside transactions.
 */
function dropLeases(request: Fields, response: Fields): void {
  if (request.keys_only) for (const kv of response.kvs as Fields[]) delete kv.lease
  const responses = (response.responses ?? []) as Fields[]
  const ops = (response.succeeded ? request.success : request.failure) as Fields[] | undefined
  responses.forEach((each, at) => {
    const op = ops?.[at] ?? {}
    for (const kind of ['range', 'txn']) {
      const nested = each[`response_${kind}`]
      if (nested) dropLeases(op[`request_${kind}`] as Fields, nested as Fields)
    }
  })
}
