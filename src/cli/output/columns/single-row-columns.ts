// This module defines the columns of the results that are one row and have no table in etcdctl,
// which are mostly the outcomes of writes.
import type {
  DeleteRangeResponse,
  PutResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { initialClusterOf } from '../formats/response-text.js'
import type { Result, ResultKind, ResultOf } from '../result.js'
import { zeroPaddedId } from '../text/numbers.js'
import { booleanKind, type Column } from './column.js'
import { type KeyValueSettings, toKeyValueObject } from './key-value-columns.js'
import { parseInteger, type Value } from './value.js'

type Field<R> = (result: R, settings: KeyValueSettings) => Value

export type SingleRowKind = keyof typeof fieldsByKind

export const isSingleRowKind = (kind: ResultKind): kind is SingleRowKind => kind in fieldsByKind

/** Returns the columns of a kind of result. Their row is the result itself. */
export function singleRowColumns(
  kind: SingleRowKind,
  settings: KeyValueSettings,
): readonly Column<Result>[] {
  // The cast is safe because the caller passes only results of this kind.
  const fields = fieldsByKind[kind] as Record<string, Field<Result>>
  return Object.entries(fields).map(([name, field]) => ({
    name,
    value: (result) => field(result, settings),
    // A write cannot be repeated to see what a narrow table has hidden.
    fit: { isRequired: true },
    ...columnTraits[name],
  }))
}

/** Returns the result as its only row. A removal that has found no member has none. */
export const singleRowOf = (result: Result): readonly Result[] =>
  result.kind === 'memberRemove' && result.memberId === undefined ? [] : [result]

const columnTraits: Readonly<Record<string, Pick<Column<never>, 'kind' | 'isNamedOnly'>>> = {
  enabled: { kind: booleanKind },
  initialCluster: { isNamedOnly: true },
}

const revision: Field<{ response: { header: ResponseHeader | undefined } }> = ({ response }) =>
  parseInteger(response.header?.revision ?? '0')
const id: Field<{ memberId: string | undefined }> = ({ memberId }) => memberId && hexId(memberId)
const role: Field<{ role: string }> = (result) => result.role
const user: Field<{ user: string }> = (result) => result.user

/** Public format: the property names of each kind are printed as its column names. */
const fieldsByKind = {
  put: { revision, previous: ({ response }, settings) => replacedKey(response, settings) },
  del: {
    revision,
    deleted: ({ response }) => parseInteger(response.deleted),
    previous: ({ response }, settings) => deletedKeys(response, settings),
  },
  txn: {
    revision,
    succeeded: ({ response }) => response.succeeded,
    responses: ({ response }, settings) => operationsOf(response, settings),
  },
  leaseRevoke: { id: ({ leaseId }) => zeroPaddedId(leaseId) },
  memberAdd: {
    id: ({ response }) => hexId(response.member?.ID ?? '0'),
    name: ({ name }) => name,
    peerUrls: ({ peerUrls }) => peerUrls.split(','),
    isLearner: ({ response }) => response.member?.isLearner ?? false,
    initialCluster: initialClusterOf,
  },
  memberRemove: { id },
  memberUpdate: { id },
  memberPromote: { id },
  moveLeader: { fromId: ({ fromId }) => hexId(fromId), toId: ({ toId }) => hexId(toId) },
  downgrade: { action: ({ action }) => action, version: ({ response }) => response.version },
  roleAdd: { role },
  roleDelete: { role },
  roleGrantPermission: { role },
  roleRevokePermission: {
    role,
    key: ({ key }) => key,
    rangeEnd: ({ rangeEnd }) => (rangeEnd.length === 0 ? undefined : rangeEnd),
  },
  userAdd: { user },
  userDelete: { user },
  userPasswd: { revision },
  userGrantRole: { user, role },
  userRevokeRole: { user, role },
  authStatus: {
    enabled: ({ response }) => response.enabled,
    authRevision: ({ response }) => parseInteger(response.authRevision),
  },
} satisfies { [K in ResultKind]?: Record<string, Field<ResultOf<K>>> }

const replacedKey = ({ prev_kv: previous }: PutResponse, settings: KeyValueSettings): Value =>
  previous && toKeyValueObject(previous, settings)

const deletedKeys = ({ prev_kvs: kvs }: DeleteRangeResponse, settings: KeyValueSettings): Value =>
  kvs.length === 0 ? undefined : kvs.map((kv) => toKeyValueObject(kv, settings))

const operationsOf = ({ responses }: TxnResponse, settings: KeyValueSettings): Value =>
  responses.map((response) => operationFields(response, settings))

/**
 * Returns the result of a transaction operation, keyed by the operation's name: `{ "get": [...] }`.
 */
function operationFields(response: ResponseOp, settings: KeyValueSettings): Value {
  const { response_range: range, response_put: put, response_txn: txn } = response
  const { response_delete_range: del } = response
  return {
    get: range?.kvs.map((kv) => toKeyValueObject(kv, settings)),
    put: put && { previous: replacedKey(put, settings) },
    del: del && { deleted: parseInteger(del.deleted), previous: deletedKeys(del, settings) },
    txn: txn && { succeeded: txn.succeeded, responses: operationsOf(txn, settings) },
  }
}
