// answers.ts: results that have no table, because they are one answer: what a change did. In the
// formats of rows each is one object, or a table of one row.
import type {
  DeleteRangeResponse,
  PutResponse,
  ResponseOp,
  TxnResponse,
} from '../../protocol/etcd/gen/rpc.js'
import { hexId, zeroPaddedId } from './numbers.js'
import { type PairSettings, pairObject } from './pair-columns.js'
import type { Result, ResultKind, ResultOf } from './result.js'
import type { Sheet, TableKind } from './sheets.js'
import { integer, type Value } from './value.js'

type Fields = Readonly<Record<string, Value>>

type AnswerKind = Exclude<ResultKind, TableKind | 'leaseKeepAliveEnd'>

/** The fields of a result for which sheetOf() has nothing. */
export function answerSheet(result: Result, settings: PairSettings): Sheet {
  // The kind picked the entry, so the entry fits the result; the compiler cannot follow that.
  const fieldsOf = answers[result.kind as AnswerKind] as (
    result: Result,
    settings: PairSettings,
  ) => Fields
  const fields = fieldsOf(result, settings)
  return {
    columns: Object.keys(fields).map((name) => ({ name, value: () => fields[name] })),
    rows: [fields],
  }
}

/** Public format: the keys of the object literals in this table are the printed column names. */
const answers: {
  [K in AnswerKind]: (result: ResultOf<K>, settings: PairSettings) => Fields
} = {
  put: ({ response }, settings) => ({ ...revision(response), ...put(response, settings) }),
  del: ({ response }, settings) => ({ ...revision(response), ...del(response, settings) }),
  txn: ({ response }, settings) => ({ ...revision(response), ...txn(response, settings) }),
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
  userPasswd: ({ response }) => revision(response),
  userGrantRole: ({ user, role }) => ({ user, role }),
  userRevokeRole: ({ user, role }) => ({ user, role }),
  authStatus: ({ response: { enabled, authRevision } }) => ({
    enabled,
    authRevision: integer(authRevision),
  }),
}

const revision = ({ header }: Pick<PutResponse, 'header'>): Fields => ({
  revision: integer(header?.revision ?? '0'),
})

const put = ({ prev_kv: previous }: PutResponse, settings: PairSettings): Fields => ({
  previous: previous && pairObject(previous, settings),
})

function del({ deleted, prev_kvs: previous }: DeleteRangeResponse, settings: PairSettings): Fields {
  const pairs = previous.map((kv) => pairObject(kv, settings))
  return { deleted: integer(deleted), previous: pairs.length === 0 ? undefined : pairs }
}

const txn = ({ succeeded, responses }: TxnResponse, settings: PairSettings): Fields => ({
  succeeded,
  responses: responses.map((response) => operation(response, settings)),
})

/** Under the word that the operation has in a transaction: `{ "get": [...] }`. */
function operation(response: ResponseOp, settings: PairSettings): Fields {
  const { response_range: range, response_put: stored, response_txn: inner } = response
  const { response_delete_range: deleted } = response
  return {
    get: range?.kvs.map((kv) => pairObject(kv, settings)),
    put: stored && put(stored, settings),
    del: deleted && del(deleted, settings),
    txn: inner && txn(inner, settings),
  }
}
