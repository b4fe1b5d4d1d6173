// This module converts results that have no table of their own, mostly the outcome of a write, into
// a single row. The row formats (jsonl, yaml, csv, markdown) print it as one object or as a one-row
// table.
import type {
  DeleteRangeResponse,
  PutResponse,
  ResponseOp,
  TxnResponse,
} from '../../protocol/etcd/gen/rpc.js'
import { type KeyValueSettings, toKeyValueObject } from './key-value-columns.js'
import { hexId, zeroPaddedId } from './numbers.js'
import type { Result, ResultKind, ResultOf } from './result.js'
import type { ResultTable, TableKind } from './result-tables.js'
import { parseInteger, type Value } from './value.js'

type Fields = Readonly<Record<string, Value>>

type SingleRowKind = Exclude<ResultKind, TableKind | 'leaseKeepAliveEnd'>

/** Returns a one-row table for a result for which `buildResultTable()` returns undefined. */
export function buildSingleRowTable(result: Result, settings: KeyValueSettings): ResultTable {
  // The cast is safe because the builder was selected by `result.kind` and therefore accepts this
  // result. The compiler cannot infer that.
  const buildFields = fieldBuilders[result.kind as SingleRowKind] as (
    result: Result,
    settings: KeyValueSettings,
  ) => Fields
  const fields = buildFields(result, settings)
  return {
    columns: Object.keys(fields).map((name) => ({ name, value: () => fields[name] })),
    rows: [fields],
  }
}

/**
 * The function that builds the row for each kind of result.
 *
 * Public format: the property names in the object literals below are printed as the column names.
 */
const fieldBuilders: {
  [K in SingleRowKind]: (result: ResultOf<K>, settings: KeyValueSettings) => Fields
} = {
  put: ({ response }, settings) => ({
    ...revisionFields(response),
    ...putFields(response, settings),
  }),
  del: ({ response }, settings) => ({
    ...revisionFields(response),
    ...deleteFields(response, settings),
  }),
  txn: ({ response }, settings) => ({
    ...revisionFields(response),
    ...txnFields(response, settings),
  }),
  leaseRevoke: ({ leaseId }) => ({ id: zeroPaddedId(leaseId) }),
  memberAdd: ({ response: { member }, name, peerUrls }) => ({
    id: hexId(member?.ID ?? '0'),
    name,
    peerUrls: peerUrls.split(','),
    isLearner: member?.isLearner ?? false,
  }),
  memberRemove: ({ memberId }) => ({ id: hexId(memberId) }),
  memberUpdate: ({ memberId }) => ({ id: hexId(memberId) }),
  memberPromote: ({ memberId }) => ({ id: hexId(memberId) }),
  moveLeader: ({ fromId, toId }) => ({ fromId: hexId(fromId), toId: hexId(toId) }),
  downgrade: ({ action, response: { version } }) => ({ action, version }),
  roleAdd: ({ role }) => ({ role }),
  roleDelete: ({ role }) => ({ role }),
  roleGrantPermission: ({ role }) => ({ role }),
  roleRevokePermission: ({ role, key, rangeEnd }) => ({
    role,
    key,
    rangeEnd: rangeEnd.length === 0 ? undefined : rangeEnd,
  }),
  userAdd: ({ user }) => ({ user }),
  userDelete: ({ user }) => ({ user }),
  userPasswd: ({ response }) => revisionFields(response),
  userGrantRole: ({ user, role }) => ({ user, role }),
  userRevokeRole: ({ user, role }) => ({ user, role }),
  authStatus: ({ response: { enabled, authRevision } }) => ({
    enabled,
    authRevision: parseInteger(authRevision),
  }),
}

const revisionFields = ({ header }: Pick<PutResponse, 'header'>): Fields => ({
  revision: parseInteger(header?.revision ?? '0'),
})

const putFields = ({ prev_kv: previous }: PutResponse, settings: KeyValueSettings): Fields => ({
  previous: previous && toKeyValueObject(previous, settings),
})

function deleteFields(
  { deleted, prev_kvs: previous }: DeleteRangeResponse,
  settings: KeyValueSettings,
): Fields {
  const previousKvs = previous.map((kv) => toKeyValueObject(kv, settings))
  return {
    deleted: parseInteger(deleted),
    previous: previousKvs.length === 0 ? undefined : previousKvs,
  }
}

const txnFields = ({ succeeded, responses }: TxnResponse, settings: KeyValueSettings): Fields => ({
  succeeded,
  responses: responses.map((response) => operationFields(response, settings)),
})

/**
 * Returns the result of a transaction operation, keyed by the operation's name: `{ "get": [...] }`.
 */
function operationFields(response: ResponseOp, settings: KeyValueSettings): Fields {
  const { response_range: range, response_put: putResponse, response_txn: nestedTxn } = response
  const { response_delete_range: deleted } = response
  return {
    get: range?.kvs.map((kv) => toKeyValueObject(kv, settings)),
    put: putResponse && putFields(putResponse, settings),
    del: deleted && deleteFields(deleted, settings),
    txn: nestedTxn && txnFields(nestedTxn, settings),
  }
}
