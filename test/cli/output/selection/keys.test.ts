// Tests --columns and --where where they change what `get`, `find`, `watch` and `history` request,
// count or run.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { beforeAll, expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { encodeDataObject } from '../../../support/values/kubernetes-objects.js'

const server = suiteServer()
let lease = ''
const folder = suiteDir()
const tsctl = createTsctl({ server })

// The revisions are 2 to 7.
beforeAll(async () => {
  lease = (await tsctl.summary('lease grant 6000 --columns id')).slice('0 | '.length)
  await tsctl('put /j/1 {"state":"new"}')
  await tsctl('put /j/2 {"state":"done","log":"a\\nb\\\\"} --lease', lease)
  await tsctl('put /j/3 {"state":"done","n":1.50} --lease', lease)
  await tsctl('put /j/4 {"state":"done"}')
  await tsctl('del /j/4')
  await tsctl('put /j/1 {"state":"failed"}')
  await tsctl('snapshot save', path.join(folder, 'now.db'))
})

const done = '--where value.state=done'

test.each([
  [`get /j/ --prefix ${done} --limit 1 --columns key`, '0 | /j/2'],
  [`get /j/ --prefix ${done} --limit 1 --order DESCEND --columns key`, '0 | /j/3'],
  [`get /j/ --prefix ${done} --limit 1 --stream --columns key`, '0 | /j/2'],
  [
    `get /j/ --prefix ${done} --where value.n==1.50 --print-value-only`,
    '0 | {"state":"done","n":1.50}',
  ],
  [`get /j/ --prefix ${done} --keys-only`, '0 | /j/2\n\n/j/3'],
  [`get /j/ --prefix ${done} --count-only --limit 1`, '0 | 2'],
  [`get /j/ --prefix ${done} --count-only -w jsonl`, '0 | {"count":2}'],
  [`get /j/ --prefix ${done} --rev 5 --columns key`, '0 | /j/2\n/j/3\n/j/4'],
  ['get /j/ --prefix --count-only --columns count', '0 | 3'],
  ['get /j/ --prefix --count-only', '0 | 3'],
  ['get /j/ --prefix --count-only -w table --limit 1', '0 | 3'],
  ['get /j/ --prefix --count-only --min-mod-rev 4 --limit 1', '0 | 2'],
  ['get /j/ --prefix --count-only --min-mod-rev 4 -w jsonl', '0 | {"count":2}'],
  ['get /j/ --prefix --count-only --min-mod-rev 8 --exit-code', '7 | 0'],
  ['get /j/1 --print-value-only --columns value.state', '0 | failed'],
  [
    'get /j/1 --print-value-only --columns key',
    '128 | Error: with --print-value-only, --columns may name only value and its fields',
  ],
  ['get /j/ --prefix --where lease=0 --columns key', '0 | /j/1'],
  ['get /j/ --prefix --where lease!=0 --count-only', '0 | 2'],
  ['get /j/ --prefix --where lease= --keys-only --columns key,size', '0 | /j/1\t18'],
  ['get /j/ --prefix --where ttl!= --count-only', '0 | 2'],
  [`get /j/1 ${done} --exit-code`, '7'],
  [`get /j/1 ${done} --exit-code --count-only`, '7 | 0'],
  ['get /j/2 --columns value.log', '0 | a\\nb\\\\'],
  ['get /j/2 --raw --columns value.log', '0 | a\nb\\'],
  ['get /j/1 --raw --columns value.log', '7 | Error: "/j/1" has no field value.log'],
  ['get /j/1 --raw --columns value.log --exit-code', '7'],
  [`find /j ${done}`, '0 | /j/2\n/j/3'],
  [`find /j ${done} --sort-by revision --limit 1 --columns key,value.n`, '0 | /j/3\t1.50'],
  [
    'find /j -0 --columns key',
    '128 | Error: -0 prints only keys, so it cannot be used with --columns or --count-only',
  ],
  ['find /j --limit 2', '0 | /j/1\n/j/2'],
  ['find /j --where lease= --columns key,size', '0 | /j/1\t18'],
  [`find /j --deleted ${done} --columns key,value.state`, '0 | /j/4\tdone'],
  [`history /j/ ${done} --columns modRevision`, '0 | 3\n4\n5'],
  ['history /j/4 --where value.state!=done --columns event,size', '0 | DELETE'],
  [`watch /j/ --prefix --rev 2 ${done} --count 2 --columns key`, '0 | /j/2\n/j/3'],
  ['watch /j/ --prefix --rev 3 --where value.state!=done --count 1', '0 | DELETE\n/j/4'],
  [`watch /j/ --prefix --initial ${done} --count 1 --columns key`, '0 | /j/2'],
  ['diff /j --from 5 --where change=removed --exit-code --keys-only', '7 | - /j/4'],
  ['diff /j --from 5 --where change=added --exit-code', '0'],
  ['lease list --where keys=/j/2,/j/3 --columns grantedTtl', '0 | 6000'],
  ['endpoint status --columns revision', '0 | 7'],
])('%s', async (line, expected) => {
  expect(await tsctl.summary(line)).toBe(expected)
})

test.each(['get /j/ --prefix', 'find /j'])('%s requests each lease once for ttl', async (line) => {
  let requestCount = 0
  const { stdout } = await tsctl(`${line} --columns ttl`, {
    env: { ETCDCTL_COMMAND_TIMEOUT: '60s' },
    async connection(options, deps) {
      const connection = await connect(options, deps)
      const leaseTimeToLive: typeof connection.lease.leaseTimeToLive = (request, call) => {
        requestCount++
        return connection.lease.leaseTimeToLive(request, call)
      }
      return { ...connection, lease: { leaseTimeToLive } }
    },
  })
  expect([stdout, requestCount]).toEqual([expect.stringMatching(/^\n(\d{4})\n\1\n$/), 1])
})

test.each([
  'get /j/2 --rev 5',
  'get /j/2 --from 5',
  'get /j/2 --snapshot DIR/now.db',
  'find /j --from 5',
  'find /j --from DIR/now.db',
])('%s refuses ttl', async (line) => {
  expect(await tsctl.summary(`${line.replace('DIR', folder)} --columns ttl`)).toMatch(
    /^4 \| .*a past state/,
  )
})

async function expectLeasesWithKeysOnly(endpoint: string): Promise<void> {
  const tsctl = createTsctl({ server: endpoint })
  const id = (await tsctl.summary('lease grant 6000 --columns=id')).slice('0 | '.length)
  await tsctl('put /leased secret --lease', id)
  const row = await tsctl.summary('get /leased --keys-only -w csv')
  expect(row).toMatch(new RegExp(`\n"/leased",,\\d+,\\d+,1,"${id}"$`))
}

test('--keys-only shows the lease, which the server omits as etcd 3.7 does', () =>
  expectLeasesWithKeysOnly(server.endpoint))

describeWithEtcd('a real etcd', () => {
  test('--keys-only shows the lease', async () => {
    await using etcd = await startRealEtcd()
    await expectLeasesWithKeysOnly(etcd.endpoint)
  })
})

test('the fields of a Kubernetes object need no --decode', async () => {
  const stdin = encodeDataObject('ConfigMap', { name: 'app', data: { 'a.yaml': 'x: 1' } })
  await tsctl('put /k/cm', { stdin })
  expect(await tsctl.summary('get /k/cm --columns value.kind,value.data.a\\.yaml,value.data')).toBe(
    '0 | ConfigMap\tx: 1\t{"a.yaml":"x: 1"}',
  )
})

test('bytes that are not text are escaped, and compared as they are', async () => {
  await tsctl('put /binary', { stdin: Buffer.from([0xff, 0x5c, 0x22, 0x0a]) })
  expect(await tsctl.summary('get /binary --columns value')).toBe('0 | \\xff\\\\"\\n')
  expect(await tsctl.summary('get /binary --columns key --where', 'value=\ufffd\\"\n')).toBe('0')
})

test('watch runs its command only for matching events, and resumes after the last', async () => {
  const [state, log] = [path.join(folder, 'state'), path.join(folder, 'log')]
  const command = ['--', '/bin/sh', '-c', `echo $ETCD_WATCH_KEY >> '${log}'`]
  const watch = () =>
    tsctl.summary(`watch /j/ --prefix --initial ${done} --count 1 --state`, state, ...command)
  await watch()
  await watch()
  expect(readFileSync(log, 'utf8')).toBe('"/j/2"\n"/j/3"\n')
})

test('each response of watch --time has its own time', async () => {
  await tsctl('put /t/1 old')
  let seconds = 0
  const clock = { ...systemClock, wall: () => 1000 * seconds++ }
  const line = 'watch /t/ --prefix --initial --count 2 --time --columns time'
  const stdout = new PassThrough()
  let text = ''
  stdout.on('data', (chunk) => {
    if (text === '') void tsctl.summary('put /t/2 new')
    text += chunk
  })
  await tsctl(line, { clock, stdout })
  expect(new Set(text.trim().split('\n')).size).toBe(2)
})

test('ETCDCTL_WRITE_OUT=table suits writes, and --width fits a table in a pipe', async () => {
  const env = { ETCDCTL_WRITE_OUT: 'table' }
  const put = await tsctl('put /wide', { env, stdin: 'x'.repeat(1200) })
  expect([put.code, put.stdout]).toEqual([0, expect.stringContaining('| REVISION |')])
  const piped = await tsctl('get /wide --width 60', { env })
  const onTerminal = await tsctl('get /wide --color never', { env, terminal: { columns: 60 } })
  expect(piped.stdout).toBe(onTerminal.stdout)
  expect(piped.stdout.indexOf('\n')).toBe(60)
})

test.each(['json', 'fields', 'protobuf'])('-w %s refuses --where', async (format) => {
  const { code, dialled, stderr } = await tsctl(`get /j/1 ${done} -w ${format}`)
  expect([code, dialled, stderr]).toEqual([4, [], expect.stringContaining('--where does not work')])
})
