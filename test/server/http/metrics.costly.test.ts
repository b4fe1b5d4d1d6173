// Compares the metric families of /metrics with those of a real etcd. A cluster of one etcd 3.4
// member and one of ours receives the same calls on both members. Names, types, label names and
// histogram buckets must be equal except as listed in the tables below, and the values must reflect
// what happened.
import { execFile } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { hexId } from '../../../src/protocol/etcd/ids.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import {
  describeWithEtcd,
  freePorts,
  type RealEtcd,
  startRealEtcd,
} from '../../support/servers/real-etcd.js'

/**
 * Families of etcd that our server does not export, with the reason. docs/reference/server.md
 * lists those of 3.7.
 */
const absentFamilies: readonly (readonly [families: RegExp, why: string])[] = [
  [/^go_|^etcd_server_go_version$|^promhttp_/, 'about the runtime and libraries of Go'],
  [/^etcd_grpc_proxy_/, 'about another program, which etcd links in'],
  [/^etcd_debugging_store_/, 'about the store of the v2 API'],
  [
    /^etcd_debugging_mvcc_(db_total_size_in_bytes|(put|delete|range|txn)_total)$/,
    'aliases that etcd removed in 3.5',
  ],
  [/^etcd_debugging_disk_backend_commit_|_db_open_read_transactions$/, 'about bbolt at work'],
  [/^etcd_disk_(backend_defrag_duration_seconds|defrag_inflight)$/, 'nothing is moved'],
  [/_index_compaction_pause_duration_milliseconds$/, 'the index goes with the records'],
  [/^etcd_snap_(db_)?fsync_|_snap_save_marshalling_/, 'a part of what is timed as a whole'],
  [/^etcd_disk_wal_write_duration_seconds$/, 'a part of what is timed as a whole'],
  [/^etcd_server_range_duration_seconds$/, 'a type of etcd_server_request_duration_seconds'],
  [/^etcd_debugging_server_watch_send_loop_/, 'watch streams have no send loop'],
]

/**
 * Families that our server exports but etcd 3.4 does not: those added later, and some that etcd
 * exports only after a delay or an event.
 */
const additionalFamilies: readonly (readonly [families: RegExp, why: string])[] = [
  [/^etcd_server_(healthcheck|healthchecks_total|client_requests_total)$/, 'since 3.5'],
  [/^etcd_debugging_mvcc_(current|compact)_revision$/, 'since 3.4, in other units'],
  [/^etcd_debugging_(mvcc_total_put_size_in_bytes|auth_revision|server_alarms)$/, 'since 3.5'],
  [/^etcd_debugging_mvcc_db_compaction_last$/, 'since 3.5'],
  [/^etcd_server_(feature_enabled|request_duration_seconds)$/, 'since 3.6'],
  [/^process_network_/, 'since 3.6'],
  [/^etcd_server_apply_duration_seconds$/, 'since 3.5'],
  [/^etcd_network_peer_round_trip_time_seconds$/, 'exported by etcd after half a minute'],
  [/^etcd_network_disconnected_peers_total$/, 'exported by etcd when a peer is lost'],
  [/^etcd_network_peer_(sent|received)_failures_total$/, 'exported by etcd after a failure'],
  [/^etcd_network_known_peers$/, 'exported by etcd when a member is added'],
]

/**
 * Samples that must be equal on both members after the calls of `keepBusy` and the resulting
 * applies.
 */
const equalValues = [
  'etcd_mvcc_put_total',
  'etcd_mvcc_delete_total',
  'etcd_debugging_lease_granted_total',
  'etcd_debugging_lease_revoked_total',
  'etcd_debugging_lease_ttl_total_sum',
  'etcd_debugging_lease_ttl_total_bucket{le="128"}',
  'etcd_debugging_mvcc_db_compaction_keys_total',
  'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count',
  'etcd_disk_backend_snapshot_duration_seconds_count',
  'etcd_mvcc_hash_rev_duration_seconds_count',
  'etcd_server_has_leader',
] as const

interface Family {
  type: string
  labels: string
  steps: string
}

/**
 * Parses the families by name. `labels` lists the label names of all samples, and `steps` the
 * bucket bounds of a histogram.
 */
function parseFamilies(text: string): Map<string, Family> {
  const byName = new Map<string, { type: string; labels: Set<string>; steps: Set<string> }>()
  for (const line of text.split('\n')) {
    const [, name = '', type = ''] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? []
    if (name !== '') byName.set(name, { type, labels: new Set(), steps: new Set() })
    const [, sample = '', labels = ''] = /^(\w+)(?:\{(.*)\})? /.exec(line) ?? []
    const family = byName.get(sample) ?? byName.get(sample.replace(/_(bucket|sum|count)$/, ''))
    for (const [, label = '', value = ''] of labels.matchAll(/(\w+)="([^"]*)"/g)) {
      family?.labels.add(label)
      if (label === 'le') family?.steps.add(value)
    }
  }
  const list = (set: Set<string>) => [...set].sort().join(' ')
  return new Map(
    [...byName].map(([name, { type, labels, steps }]) => {
      return [name, { type, labels: list(labels), steps: list(steps) }]
    }),
  )
}

const isIn = (table: typeof absentFamilies, name: string): boolean =>
  table.some(([pattern]) => pattern.test(name))

const scrape = async (endpoint: string): Promise<string> =>
  (await fetch(`http://${endpoint}/metrics`)).text()

describeWithEtcd('metrics compared with those of etcd', () => {
  let etcd: RealEtcd
  let ours: EmbeddedServer
  let theirText: string
  let ourText: string

  beforeAll(async () => {
    const [own = 0, theirs = 0] = await freePorts(2)
    const ownUrl = `http://127.0.0.1:${own}`
    const theirUrl = `http://127.0.0.1:${theirs}`
    const initialCluster = `ours=${ownUrl},theirs=${theirUrl}`
    const flags = [
      '--name=theirs',
      `--listen-peer-urls=${theirUrl}`,
      `--initial-advertise-peer-urls=${theirUrl}`,
      `--initial-cluster=${initialCluster}`,
      '--metrics=extensive',
    ]
    const config = {
      name: 'ours',
      listenPeerUrls: [ownUrl],
      initialAdvertisePeerUrls: [ownUrl],
      initialCluster,
      maxClusterVersion: '3.4.0',
      metrics: 'extensive',
    } as const
    ;[etcd, ours] = await Promise.all([startRealEtcd({ flags }), startEmbedded({ config })])
    for (const { endpoint } of [etcd, ours]) await keepBusy(endpoint)
    theirText = await scrape(etcd.endpoint)
    ourText = await scrape(ours.endpoint)
  })
  afterAll(async () => {
    await etcd?.[Symbol.asyncDispose]()
    await ours?.[Symbol.asyncDispose]()
  })

  test('every family of etcd is exported or listed as an exception', () => {
    const ourFamilies = parseFamilies(ourText)
    const missing = [...parseFamilies(theirText).keys()].filter((name) => !ourFamilies.has(name))
    expect(missing.filter((name) => !isIn(absentFamilies, name))).toEqual([])
  })

  test('families listed as absent are not exported', () => {
    expect([...parseFamilies(ourText).keys()].filter((name) => isIn(absentFamilies, name))).toEqual(
      [],
    )
  })

  test('every exported family is in etcd or listed as an addition', () => {
    const theirFamilies = parseFamilies(theirText)
    const more = [...parseFamilies(ourText).keys()].filter((name) => !theirFamilies.has(name))
    expect(more.filter((name) => !isIn(additionalFamilies, name))).toEqual([])
  })

  test('types, labels and histogram buckets are the same', () => {
    const theirFamilies = parseFamilies(theirText)
    const both = [...parseFamilies(ourText)].filter(([name]) => theirFamilies.has(name))
    expect(both.length).toBeGreaterThan(60)
    expect(Object.fromEntries(both)).toEqual(
      Object.fromEntries(both.map(([name]) => [name, theirFamilies.get(name)])),
    )
  })

  test.each(equalValues)('both report the same value for %s', (sample) => {
    expect([sample, sampleValue(ourText, sample)]).toEqual([sample, sampleValue(theirText, sample)])
    expect(sampleValue(ourText, sample)).toBeGreaterThan(0)
  })

  test('peer traffic is counted by both members', async () => {
    const own = hexId(ours.server.memberId)
    const other = hexId(BigInt(await fetchMemberId(etcd.endpoint)))
    // The counts cannot be compared exactly because of messages in flight, but both members have
    // sent more than a hundred messages.
    for (const [text, peer] of [
      [ourText, other],
      [theirText, own],
    ] as const) {
      for (const [direction, label] of [
        ['sent', 'To'],
        ['received', 'From'],
      ]) {
        const sample = `etcd_network_peer_${direction}_bytes_total{${label}="${peer}"}`
        expect([sample, sampleValue(text, sample) > 1000]).toEqual([sample, true])
      }
    }
    const active = `etcd_network_active_peers{Local="${own}",Remote="${other}"}`
    expect(sampleValue(ourText, active)).toBe(1)
  })

  test('metrics that only our server exports reflect its activity', () => {
    expect(sampleValue(ourText, 'etcd_disk_wal_write_bytes_total')).toBeGreaterThan(1000)
    const applies = (op: string) =>
      `etcd_server_apply_duration_seconds_count{version="v3",op="${op}",success="true"}`
    expect(sampleValue(ourText, applies('Put'))).toBe(6)
    expect(sampleValue(ourText, applies('LeaseGrant'))).toBe(2)
    const virtual = sampleValue(ourText, 'process_virtual_memory_bytes')
    expect(virtual).toBeGreaterThan(sampleValue(ourText, 'process_resident_memory_bytes'))
  })

  test('an event sent to a watcher is counted', async () => {
    const sent = async () =>
      sampleValue(await scrape(ours.endpoint), 'etcd_debugging_mvcc_events_total')
    const before = await sent()
    const post = (path: string, body: object) =>
      fetch(`http://${ours.endpoint}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    const watch = await post('watch', { create_request: { key: b64('w') } })
    const reader = watch.body?.getReader()
    const line = async () => new TextDecoder().decode((await reader?.read())?.value)
    expect(await line()).toContain('"created":true')
    await post('kv/put', { key: b64('w') })
    expect(await line()).toContain('"events"')
    expect(await sent()).toBe(before + 1)
    await reader?.cancel()
  })
})

/** Returns the value of `sample`, or NaN if it is absent. */
function sampleValue(text: string, sample: string): number {
  const line = text.split('\n').find((each) => each.startsWith(`${sample} `))
  return Number(line?.slice(sample.length + 1) ?? Number.NaN)
}

const b64 = (text: string): string => Buffer.from(text).toString('base64')

/** Sends a fixed sequence of calls to one member with etcdctl. */
async function keepBusy(endpoint: string): Promise<void> {
  const etcdctl = async (...args: string[]) => {
    const env = {
      PATH: process.env.PATH,
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: endpoint,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
    }
    return (await promisify(execFile)('etcdctl', args, { env, timeout: 60_000 })).stdout
  }
  const json = async (...args: string[]) => JSON.parse(await etcdctl(...args, '-w', 'json'))
  await etcdctl('put', 'k', '1')
  await etcdctl('put', 'k', '2')
  await etcdctl('get', 'k')
  await etcdctl('del', 'k')
  // Put the key again, because etcd versions differ in what a compaction keeps of a key deleted
  // exactly at that revision.
  const { header } = await json('put', 'k', '3')
  const [, lease = ''] = /^lease (\w+) granted/.exec(await etcdctl('lease', 'grant', '100')) ?? []
  await etcdctl('lease', 'revoke', lease)
  await etcdctl('compaction', '--physical', String(header.revision))
  await etcdctl('endpoint', 'status')
  await etcdctl('endpoint', 'hashkv')
  await etcdctl('defrag')
  const file = path.join(tmpdir(), `metrics-${process.pid}-${endpoint.replace(':', '-')}.db`)
  await etcdctl('snapshot', 'save', file)
  await rm(file, { force: true })
}

async function fetchMemberId(endpoint: string): Promise<string> {
  const url = `http://${endpoint}/v3/maintenance/status`
  const response = await fetch(url, { method: 'POST', body: '{}' })
  return /"member_id":"(\d+)"/.exec(await response.text())?.[1] ?? ''
}
