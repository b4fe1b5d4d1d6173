// kine.ts: answers as kine does, the etcd of k3s, which keeps keys in SQL. ORIGIN: what kine 0.17.8
// on SQLite answered to the same calls. It names no member, leader or quota, refuses a limit for a
// single key, finds nothing in a range without an end, and has no alarms and no free transactions.
import {
  MemberListResponse,
  RangeRequest,
  RangeResponse,
  StatusResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import { type FakeServer, startFakeServer, status } from '../connection/fake-server.js'

export async function startKine(pairs: Readonly<Record<string, string>>): Promise<FakeServer> {
  const all = Object.entries(pairs).sort(([a], [b]) => (a < b ? -1 : 1))
  let endpoint = ''
  const server = await startFakeServer({
    unary: {
      'KV/Range': (request) => range(all, RangeRequest.decode(request)),
      'KV/Txn': () => {
        throw status('invalidArgument', 'etcdserver: unsupported operations in txn request')
      },
      'Maintenance/Status': () =>
        StatusResponse.encode(
          StatusResponse.fromPartial({ header: {}, version: '3.6.11', dbSize: '37000' }),
        ).finish(),
      'Maintenance/Alarm': () => {
        throw status('unknown', 'alarm is not supported')
      },
      'Cluster/MemberList': () => {
        const members = [{ name: 'kine', clientURLs: [`http://${endpoint}`] }]
        return MemberListResponse.encode(MemberListResponse.fromPartial({ members })).finish()
      },
    },
  })
  ;({ endpoint } = server)
  return server
}

function range(
  all: readonly (readonly [string, string])[],
  { key: from, range_end: to, limit, revision, count_only: isCount }: RangeRequest,
): Uint8Array {
  const [key, end] = [from, to].map((bytes) => bytes.toString('latin1'))
  if (end === '' && Number(limit) > 1) {
    throw status('unimplemented', 'limit is not implemented by kine')
  }
  const isWhole = key === '\0' && end === '\0' && revision === '0'
  const found = all.filter(([name]) =>
    end === '' ? name === key : isWhole || (name >= (key ?? '') && name < (end ?? '')),
  )
  const kvs = found.map(([name, value]) => ({
    key: Buffer.from(name),
    value: Buffer.from(value),
    mod_revision: '3',
    create_revision: '3',
    version: '1',
  }))
  const answer = { header: { revision: '9' }, count: String(kvs.length), kvs: isCount ? [] : kvs }
  return RangeResponse.encode(RangeResponse.fromPartial(answer)).finish()
}
