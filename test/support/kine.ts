// This fake server imitates kine, the SQL-backed etcd replacement of k3s. ORIGIN: the responses of
// kine 0.17.8 on SQLite to the same calls. It reports no member ID, leader or quota, rejects a
// limit on a single key, returns nothing for an open-ended range, and supports neither alarms nor
// arbitrary transactions.
import {
  MemberListResponse,
  RangeRequest,
  RangeResponse,
  StatusResponse,
} from '../../src/protocol/etcd/gen/rpc.js'
import { type FakeServer, startFakeServer, status } from '../connection/fake-server.js'

export async function startKine(keyValues: Readonly<Record<string, string>>): Promise<FakeServer> {
  const all = Object.entries(keyValues).sort(([a], [b]) => (a < b ? -1 : 1))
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
  const matches = all.filter(([name]) =>
    end === '' ? name === key : isWhole || (name >= (key ?? '') && name < (end ?? '')),
  )
  const kvs = matches.map(([name, value]) => ({
    key: Buffer.from(name),
    value: Buffer.from(value),
    mod_revision: '3',
    create_revision: '3',
    version: '1',
  }))
  const response = { header: { revision: '9' }, count: String(kvs.length), kvs: isCount ? [] : kvs }
  return RangeResponse.encode(RangeResponse.fromPartial(response)).finish()
}
