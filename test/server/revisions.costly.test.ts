// Tests the revision in response headers. Many clients use all services concurrently, over gRPC and
// over the JSON gateway; then the server's log is replayed entry by entry. A write must report the
// revision at which it was applied, and a read the revision of the keys that it returned. Otherwise
// a client that lists keys and then watches from the next revision could miss an event.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseJson } from '../../src/protocol/etcd/exact-json.js'
import { methods } from '../../src/protocol/etcd/gen/schema.js'
import type { Channel } from '../../src/protocol/grpc/client/channel.js'
import { toRpcPath } from '../../src/server/http/gateway-paths.js'
import { encodeFromJson } from '../../src/server/http/json.js'
import { decodeToJson } from '../../src/server/http/json-response.js'
import { openPlainChannel } from '../support/network/open-plain-channel.js'
import { repetitions } from '../support/runner/repetitions.js'
import { type EmbeddedServer, startEmbedded } from '../support/servers/embedded.js'
import { type ReplayedLog, replayedLog } from './replayed-log.js'

/** A key-value in the gateway's JSON format, which omits zero values. */
interface JsonKeyValue {
  key: string
  mod_revision: string
}
interface JsonResponse {
  range_response?: JsonResponse
  events?: { kv: JsonKeyValue }[]
  header?: { revision?: string }
  responses: Partial<Record<string, JsonResponse>>[]
  kvs?: JsonKeyValue[]
  keys?: string[]
  leases?: { ID: string }[]
  leader: object
  key: string
  token: string
  hash_revision: string
}

let embedded: EmbeddedServer
let channel: Channel
/** Deferred assertions. Each checks one response against the replayed log. */
const checks: ((log: ReplayedLog) => void)[] = []
/** The highest revision in any response so far. */
let highestRevision = 0

beforeAll(async () => {
  const config = { snapshotCount: 1_000_000, bcryptCost: 4 }
  embedded = await startEmbedded({ config })
  channel = openPlainChannel(embedded.port)
})
afterAll(async () => {
  await channel?.close()
  await embedded?.[Symbol.asyncDispose]()
})

const base64 = (text: string) => Buffer.from(text).toString('base64')
const everything = { key: base64('\0'), range_end: base64('\0'), keys_only: true }

class Client {
  readonly #isGateway: boolean
  token: string | undefined

  constructor(isGateway: boolean) {
    this.#isGateway = isGateway
  }

  /**
   * Sends a request and asserts that the response's revision is not lower than any earlier one.
   * `path` is the gateway path without /v3/.
   */
  async request(path: string, body: object = {}): Promise<JsonResponse> {
    const floor = highestRevision
    const text = JSON.stringify(body)
    const result: JsonResponse = JSON.parse(
      await (this.#isGateway ? this.#post(path, text) : this.#call(path, text)),
    )
    const revision = revisionOf(result)
    expect(revision, path).toBeGreaterThanOrEqual(floor)
    highestRevision = Math.max(highestRevision, revision)
    return result
  }

  /**
   * Sends a request that appears in the replayed log as `name`, and records a check of its
   * revision.
   */
  async write(name: string, path: string, body: object = {}): Promise<JsonResponse> {
    const result = await this.request(path, body)
    const revision = revisionOf(result)
    checks.push((log) => expect(log.revisionsOf(name), `${path}: ${name}`).toContain(revision))
    return result
  }

  async #post(path: string, body: string): Promise<string> {
    const headers = this.token === undefined ? {} : { Authorization: this.token }
    const url = `http://${embedded.endpoint}/v3/${path}`
    const response = await fetch(url, { method: 'POST', body, headers })
    const text = await response.text()
    if (response.ok) return text
    throw new Error(`${path}: ${text}`)
  }

  async #call(path: string, body: string): Promise<string> {
    const method = toRpcPath(`/v3/${path}`) ?? ''
    const { request = '', response = '' } = methods[method] ?? {}
    const metadata = this.token === undefined ? {} : { token: this.token }
    const message = encodeFromJson(request, parseJson(body) ?? null)
    return decodeToJson(response, await channel.unary(method, message, { metadata })).toString()
  }
}

const revisionOf = ({ header }: JsonResponse): number => Number(header?.revision ?? 0)

/** One client scenario for each service. `id` is unique to each run of a scenario. */
const scenarios: Record<string, (client: Client, id: number) => Promise<unknown>> = {
  async keys(client, id) {
    const key = base64(`key/${id}`)
    const put = { key, value: 'eA==' }
    await client.write(`put key/${id}`, 'kv/put', put)
    const txn = await client.write(`txn key/${id}`, 'kv/txn', {
      success: [
        { request_range: everything },
        { request_put: put },
        { request_range: { key } },
        { request_delete_range: { key: base64('none') } },
      ],
    })
    const branches = txn.responses.map((each) => revisionOf(Object.values(each)[0] as JsonResponse))
    const revision = revisionOf(txn)
    expect(branches).toEqual([revision - 1, revision, revision, revision])
    checkKeyValues(revision - 1, txn.responses[0]?.response_range)
    await client.write(`delete_range key/${id}`, 'kv/deleterange', { key })
  },
  async reads(client) {
    for (let at = 0; at < 4; at++) {
      const range = await client.request('kv/range', everything)
      checkKeyValues(revisionOf(range), range)
      const ranges = [{ request_range: everything }, { request_range: everything }]
      const txn = await client.request('kv/txn', { success: ranges })
      for (const { response_range } of txn.responses) {
        expect(response_range?.header).toEqual({ revision: txn.header?.revision })
        checkKeyValues(revisionOf(txn), response_range)
      }
    }
  },
  async leases(client, id) {
    const ID = String(id)
    await client.write(`lease_grant ${id}`, 'lease/grant', { ID, TTL: '1000' })
    for (const name of [`leased/${id}/1`, `leased/${id}/2`]) {
      await client.write(`put ${name}`, 'kv/put', { key: base64(name), lease: ID })
    }
    const other = client.write(`put leased/${id}/3`, 'kv/put', {
      key: base64(`leased/${id}/3`),
      lease: ID,
    })
    const ttlResponse = await client.request('lease/timetolive', { ID, keys: true })
    checks.push(({ store }) => {
      const at = { revision: revisionOf(ttlResponse) }
      const { items } = store.range(Buffer.from('leased/'), Buffer.from('leased0'), at)
      const keys = items.filter(({ lease }) => lease === BigInt(id)).map(({ key }) => key)
      expect(ttlResponse.keys?.toSorted()).toEqual(keys.map((key) => key.toString('base64')))
    })
    await other
    const { leases = [], ...list } = await client.request('lease/leases')
    const ids = leases.map((lease) => lease.ID).sort()
    checks.push((log) =>
      expect(log.leasesAt(revisionOf(list as JsonResponse))).toContain(ids.join()),
    )
    await client.write(`lease_revoke ${id}`, 'lease/revoke', { ID })
    expect((await client.request('lease/timetolive', { ID })).keys).toBeUndefined()
  },
  async locks(client, id) {
    const [name, lease] = [base64(`lock/${id}`), String(id)]
    await client.write(`lease_grant ${id}`, 'lease/grant', { ID: lease, TTL: '1000' })
    const key = `lock/${id}/${id.toString(16)}`
    const lock = await client.write(`txn ${key}`, 'lock/lock', { name, lease })
    await client.write(`delete_range ${key}`, 'lock/unlock', { key: lock.key })
  },
  async elections(client, id) {
    const [name, lease] = [base64(`vote/${id}`), String(id)]
    await client.write(`lease_grant ${id}`, 'lease/grant', { ID: lease, TTL: '1000' })
    const key = `vote/${id}/${id.toString(16)}`
    const campaign = { name, lease, value: 'eA==' }
    const { leader } = await client.write(`txn ${key}`, 'election/campaign', campaign)
    await client.write(`txn ${key}`, 'election/proclaim', { leader, value: 'eQ==' })
    await client.request('election/leader', { name })
    await client.write(`txn delete ${key}`, 'election/resign', { leader })
  },
  async users(client, id) {
    const [name, role] = [`u${id}`, `r${id}`]
    await client.write(`auth_user_add ${name}`, 'auth/user/add', { name, password: 'p' })
    await client.write(`auth_role_add ${role}`, 'auth/role/add', { name: role })
    await client.write(`auth_user_grant_role ${name} ${role}`, 'auth/user/grant', {
      user: name,
      role,
    })
    const perm = { permType: 'READ', key: base64(role) }
    const grant = { name: role, perm }
    await client.write(`auth_role_grant_permission ${role}`, 'auth/role/grant', grant)
    await client.write(`auth_user_get ${name}`, 'auth/user/get', { name })
    await client.write(`auth_role_get ${role}`, 'auth/role/get', { role })
    await client.write('auth_user_list', 'auth/user/list')
    await client.write('auth_role_list', 'auth/role/list')
    const revocation = { role, key: base64(role) }
    await client.write(`auth_role_revoke_permission ${role}`, 'auth/role/revoke', revocation)
    await client.write(`auth_user_revoke_role ${name} ${role}`, 'auth/user/revoke', { name, role })
    const change = { name, password: 'q' }
    await client.write(`auth_user_change_password ${name}`, 'auth/user/changepw', change)
    await client.write(`auth_user_delete ${name}`, 'auth/user/delete', { name })
    await client.write(`auth_role_delete ${role}`, 'auth/role/delete', { role })
    await client.request('auth/status')
  },
  async maintenance(client, id) {
    await client.write(`alarm ${id}`, 'maintenance/alarm', { memberID: String(id) })
    await client.request('maintenance/status')
    await client.request('maintenance/hash')
    const hashed = await client.request('maintenance/hashkv')
    expect(hashed.hash_revision).toBe(hashed.header?.revision)
  },
  async renewals(client, id) {
    await client.write(`lease_grant ${id}`, 'lease/grant', { ID: String(id), TTL: '1000' })
    const floor = highestRevision
    for await (const result of streamResponses('/etcdserverpb.Lease/LeaseKeepAlive', { ID: id })) {
      expect(revisionOf(result)).toBeGreaterThanOrEqual(floor)
      break
    }
  },
  async watches() {
    const create_request = { ...everything, keys_only: undefined }
    let from: number | undefined
    for await (const result of streamResponses('/etcdserverpb.Watch/Watch', { create_request })) {
      const { events = [] } = result
      if (from !== undefined) expect(Number(events[0]?.kv.mod_revision)).toBe(from + 1)
      if (from !== undefined) break
      from = revisionOf(result)
    }
  },
  async lists(client, id) {
    const kvs: JsonKeyValue[] = []
    let revision = 0
    const range = { ...everything, keys_only: false }
    for await (const { range_response: chunk } of streamResponses(
      '/etcdserverpb.KV/RangeStream',
      range,
    )) {
      kvs.push(...(chunk?.kvs ?? []))
      if (chunk?.header !== undefined) revision = revisionOf(chunk)
      // The list is larger than the flow-control window, so this put is applied before the last
      // chunk is sent.
      else await client.write(`put list/${id}`, 'kv/put', { key: base64(`list/${id}`) })
    }
    checkKeyValues(revision, { kvs })
  },
}

/** Runs the operations that only one client at a time may perform. */
async function runExclusiveOperations(client: Client): Promise<void> {
  const enable = { action: 'ENABLE', version: '3.6' }
  await client.write('downgrade_info_set 3.6.0', 'maintenance/downgrade', enable)
  await client.write('downgrade_info_set', 'maintenance/downgrade', { action: 'CANCEL' })
  for (const revision of ['2', '3']) {
    await client.write(`compaction ${revision}`, 'kv/compaction', { revision })
  }
}

/**
 * Enables auth and logs in several users. A login is also a write, because every member must learn
 * the token.
 */
async function logIn(client: Client): Promise<void> {
  const names = ['root', 'admin1', 'admin2', 'admin3']
  await client.write('auth_role_add root', 'auth/role/add', { name: 'root' })
  for (const name of names) {
    await client.write(`auth_user_add ${name}`, 'auth/user/add', { name, password: name })
    const grant = { user: name, role: 'root' }
    await client.write(`auth_user_grant_role ${name} root`, 'auth/user/grant', grant)
  }
  await client.write('auth_enable', 'auth/enable')
  const logins = names.map(async (name, at) => {
    const admin = new Client(at % 2 === 0)
    const login = { name, password: name }
    admin.token = (await admin.write(`authenticate ${name}`, 'auth/authenticate', login)).token
    for (let id = 1; id <= repetitions({ always: 2, all: 10 }); id++)
      await scenarios.keys?.(admin, 10_000 * (at + 1) + id)
    return admin
  })
  const [root] = await Promise.all(logins)
  await root?.write('auth_disable', 'auth/disable')
}

/** Opens a stream, sends one request and yields the responses. */
async function* streamResponses(
  method: string,
  request: object,
): AsyncGenerator<JsonResponse, void, void> {
  const stream = channel.stream(method)
  const types = methods[method]
  const body = encodeFromJson(types?.request ?? '', parseJson(JSON.stringify(request)) ?? null)
  void stream.write(body)
  if (types?.kind === 'server_stream') stream.end()
  try {
    for await (const message of stream) {
      yield JSON.parse(decodeToJson(types?.response ?? '', message).toString())
    }
  } finally {
    stream.cancel()
  }
}

/** Records a check that the returned key-values are those that the store had at `revision`. */
function checkKeyValues(revision: number, result: Pick<JsonResponse, 'kvs'> | undefined): void {
  const actual = (result?.kvs ?? []).map(({ key, mod_revision: at }) => `${key} ${at}`)
  checks.push(({ store }) => {
    const { items } = store.range(Buffer.alloc(1), Buffer.alloc(1), { revision })
    const expected = items.map(({ key, main }) => `${key.toString('base64')} ${main}`)
    expect(actual, `at ${revision}`).toEqual(expected)
  })
}

test('every response reports the revision at which it was applied or read', async () => {
  const large = Buffer.alloc(128 * 1024).toString('base64')
  const first = new Client(false)
  for (let at = 0; at < 24; at++) {
    await first.write(`put big/${at}`, 'kv/put', { key: base64(`big/${at}`), value: large })
  }
  let id = 100
  const clients = Object.values(scenarios).flatMap((scenario) =>
    [false, true].map(async (isGateway) => {
      const client = new Client(isGateway)
      for (let round = 0; round < repetitions({ always: 1, all: 3 }); round++)
        await scenario(client, id++)
    }),
  )
  let isDone = false
  const busy = Array.from({ length: 8 }, async (_, at) => {
    while (!isDone) await first.write(`put busy/${at}`, 'kv/put', { key: base64(`busy/${at}`) })
  })
  const outcomes = await Promise.allSettled([...clients, runExclusiveOperations(first)])
  isDone = true
  await Promise.all(busy)
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
  await logIn(first)
  await embedded.stop()
  const log = await replayedLog(`${embedded.dataDir}/member/wal`)
  for (const check of checks) check(log)
})
