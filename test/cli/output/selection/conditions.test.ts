// Tests the conditions of --where that people type, and the gates that scripts build from them with
// --exit-code, --count-only and `wait`.
import { Writable } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { replaceCalls } from '../../../../src/connection/channel/replace-calls.js'
import { connect } from '../../../../src/connection/connect.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
const tsctl = createTsctl(() => ({ server }))
// The default timeout of `status` is too short for a busy machine.
const select = (line: string) => tsctl.summary(line.replace(/^status/, 'status --timeout 1m'))
const start = (line: string) => liveRun(line.split(' '), { ETCDCTL_ENDPOINTS: server.endpoint })

beforeAll(async () => {
  // The server needs a peer port, and therefore a disk, so that a member can be added.
  const config = { listenPeerUrls: ['http://127.0.0.1:0'], unsafeNoFsync: true }
  server = await startEmbedded({ config })
  for (const line of [
    'put /jobs/1 {"state":"running","team":"db","tags":["a","b"],"isUrgent":true}',
    'put /jobs/2 {"state":"done","team":"web","tags":["b"],"labels":"x=1,y=2"}',
    ...['put /gone 1', 'del /gone', 'user add ann:pw', 'role add dev', 'role add ops'],
    ...['user grant-role ann dev', 'user grant-role ann ops', 'role grant-permission ops read k'],
    ...['put /du/large/a 0123456789012345678901234567890123456789', 'put /du/many/a 1'],
    'put /du/many/b 1',
  ])
    expect(await select(line)).toMatch(/^0/)
})
afterAll(() => server[Symbol.asyncDispose]())

const jobs = 'get /jobs/ --prefix --columns key'

test.each([
  ['status --where health=true --count-only', '0 | 1'],
  ['endpoint health --where health=Healthy --count-only', '0 | 1'],
  ['endpoint health --local --where health=false --exit-code', '7'],
  ['status --where role= --count-only', '0 | 0'],
  [
    'status --where role!=boss --columns role',
    '0 | leader | role is never "boss"; use one of: leader, follower, learner',
  ],
  ['watch /gone --rev 1 --count 1 --where event=put --columns event', '0 | PUT'],
  ['watch /gone --rev 1 --count 1 --where event!=progress --columns event', '0 | PUT'],
  ['watch /gone --rev 1 --count 1 --where event=delete --columns key', '0 | /gone'],
  ['user get ann --where roles=ops --exit-code --columns user', '0 | ann'],
  ['user get ann --where roles=dev,ops --count-only', '0 | 1'],
  ['user get ann --where roles=dev --where roles=ops --count-only', '0 | 1'],
  ['user get ann --where roles=qa,hr --exit-code', '7'],
  [`${jobs} --where value.state=new,failed --exit-code`, '7'],
  ['user get ann --where roles!=ops --exit-code', '7'],
  ['role get ops --where permission=read --exit-code', '0 | ops\tREAD\tk'],
  ['lease timetolive 1234 --exit-code', '7 | lease 0000000000001234 already expired'],
  ['lease timetolive 1234 --count-only', '0 | 0'],
  ['alarm list --exit-code', '7'],
  ['status --wait 1m --require role=leader --columns name', '0'],
  [
    'status --wait 1ms --require role=follower --columns name',
    '7 | default | Error: 1 of 1 row does not meet --require',
  ],
  ['member list --where hosts=127.0.0.1 --count-only', '0 | 1'],
  ['user get bob --exit-code', '1 | Error: etcdserver: user name not found'],
  ['du /du --columns name', '0 | large/\nmany/'],
  ['du /du --sort-by keys --columns name', '0 | many/\nlarge/'],
  [`${jobs} --where value.isUrgent=True`, '0 | /jobs/1'],
  [`${jobs} --where value.tags=["b"]`, '0 | /jobs/2'],
  [`${jobs} --where value.tags=a --where value.tags=b`, '0 | /jobs/1'],
  [`${jobs} --where value.tags=c --where value.tags=b`, '0'],
  [`${jobs} --where value.labels=x=1,y=2 --exit-code`, '0 | /jobs/2'],
  // No reading of these conditions finds a row.
  [`${jobs} --where value.state="new" --exit-code`, '7'],
  ['wait /jobs/ --prefix --deleted --where value.state=new,failed', '0'],
])('%s', async (line, expected) => {
  expect(await select(line)).toEqual(expected)
})

test.each([
  'wait /jobs/ --prefix --deleted --where value.state=="running"',
  "wait /jobs/1 --where value.state!='running'",
  'wait /jobs/1 --timeout 0 --where value.state="running"',
  'wait /jobs/ --prefix --deleted --where value.state=running,value.team=db',
  'wait /jobs/ --prefix --deleted --where value.state="running"&&value.team="db"',
  'wait /jobs/1 --where value.state!=done,value.team!=db',
  'wait /jobs/ --prefix --deleted --where value.state=running,failed',
  'wait /jobs/ --prefix --deleted --where value.state=failed|running',
  'wait /jobs/ --prefix --deleted --where value.state=running\r',
  'wait /jobs/ --prefix --deleted --where value.state=“running”',
  'wait /jobs/1 --where value.state!=running,failed',
  'wait /jobs/1 --timeout 1ms --where value.state=running,failed',
  'get /jobs/ --prefix --exit-code --where value.state="running"',
  'user get ann --where roles=dev,qa --exit-code',
  'find /jobs --exit-code --where value.state!="running"',
  'diff /jobs --from 1 --exit-code --where key="/jobs/1"',
  'member list --exit-code --where name="default"',
  'status --wait 1h --exit-code --where name="default"',
])('`%s` is refused, because another reading would give another result', async (line) => {
  expect(await select(line)).toMatch(/^4 .*Error: no row has the text /s)
})

test('a word that a field never has fails `!=` with --strict', async () => {
  expect(await select('status --where role!=boss --strict')).toMatch(/^1 .*--strict makes this/s)
})

test('wait without a timeout warns of a key that it cannot judge, and continues', async () => {
  await select('put /progress pending')
  const wait = start('wait /progress --timeout 0 --where value>=100')
  await wait.waitForOutput(/cannot be judged: \/progress has text/)
  await select('put /progress 100')
  expect(await wait.code).toBe(0)
})

test('wait continues for a text with a comma that a later value has', async () => {
  await select('put /members a')
  let resolve = (): void => {}
  const isWatching = new Promise<void>((callback) => {
    resolve = callback
  })
  const wait = liveRun(
    'wait /members --timeout 0 --where value=a,b'.split(' '),
    { ETCDCTL_ENDPOINTS: server.endpoint },
    {
      connect: (options, deps) =>
        connect(options, {
          ...deps,
          wrapChannel: (channel) =>
            replaceCalls(channel, {
              unary: (...args) => channel.unary(...args),
              stream(...args) {
                resolve()
                return channel.stream(...args)
              },
            }),
        }),
    },
  )
  await Promise.race([isWatching, wait.code])
  await select('put /members a,b')
  expect([await wait.code, wait.stderr()]).toEqual([0, ''])
})

test.each([
  ['diff /jobs --from 1 --exit-code', 7],
  ['member list --where name=none --count-only --exit-code', 7],
  ['find /jobs --exit-code', 0],
  ['diff /jobs --from 1', 0],
])('`%s` exits with %i if its reader has closed the pipe', async (line, code) => {
  const stdout = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(), { code: 'EPIPE' })),
  })
  const args = [...line.split(' '), '--endpoints', server.endpoint]
  expect(await run(args, { connection: 'real', stdout })).toMatchObject({ code, stderr: '' })
})

test('an ID matches in any letter case, and with or without leading zeros', async () => {
  const id = (await select('member list --where name=default --columns id')).slice('0 | '.length)
  for (const command of ['member list', 'endpoint status', 'status'])
    expect(await select(`${command} --count-only --where id=00${id.toUpperCase()}`)).toBe('0 | 1')
})

test('with --strict, a warning about a condition does not hide another error', async () => {
  const line = `${jobs} --where value.state="running" --where value.stat=x --exit-code --strict`
  expect(await select(line)).toMatch(/^4 .*Error: no row has the text /s)
})

test('a running watch warns after its first events, and ends there with --strict', async () => {
  for (let index = 0; index < 10; index++) await select(`put /events/${index} {"state":"done"}`)
  const line = 'watch /events/ --prefix --rev 1 --where value.stat=done'
  const watch = start(line)
  await watch.waitForOutput(/no value has the field value.stat/)
  watch.interrupt()
  expect(await select(`${line} --strict`)).toMatch(/^1 /)
})

test('`get --count-only` keeps the count and the refusal of etcdctl where they apply', async () => {
  const line = 'get /jobs/ --prefix --count-only --min-mod-rev 3'
  const args = [...line.split(' '), '--endpoints', server.endpoint]
  const options = { connection: 'real', program: 'etcdctl' } as const
  expect(`${(await run([...args, '-w', 'fields'], options)).stdout}`).toContain('"Count" : 2')
  expect((await run(args, options)).code).toBe(128)
})

test('long titles are wrapped at their dots, so that a table fits 80 columns', async () => {
  const labels = '"labels":{"app":"shop","tier":"web"},"annotations":{"owner":"ann"}'
  await select(`put /registry/pods/shop/cart {"metadata":{${labels}}}`)
  const fields = ['labels.app', 'labels.tier', 'annotations.owner'].map(
    (it) => `value.metadata.${it}`,
  )
  const table = await select(
    `get /registry/pods/shop/cart -w table --width 80 --columns key,${fields}`,
  )
  expect(table.replace(/ \| text shortened.*/, '')).toMatchInlineSnapshot(`
    "0 | +----------------------+-----------------+-----------------+-----------------+
    |         KEY          | value.metadata. | value.metadata. | value.metadata. |
    |                      |   labels.app    |   labels.tier   |  annotations.   |
    |                      |                 |                 |      owner      |
    +----------------------+-----------------+-----------------+-----------------+
    | …stry/pods/shop/cart | shop            | web             | ann             |
    +----------------------+-----------------+-----------------+-----------------+"
  `)
})

test.each(['--exit-code --where', '--require'])('status --wait waits for %s', async (flags) => {
  const size = (await select('status --columns dbSizeInUse')).slice('0 | '.length)
  const args = `status --wait 5m --timeout 1m ${flags} dbSizeInUse>${Number(size) + 400_000}`
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const status = liveRun(args.split(' '), env, { isTerminal: true })
  await status.waitForOutput(/waiting for/)
  await select(`put /large/${flags.length} ${'x'.repeat(500_000)}`)
  await select('defrag')
  expect(await status.code).toBe(0)
})

test('status names a missing member, and member add names the initial cluster', async () => {
  const condition = '--exit-code --where name=default'
  expect(await select(`status --wait 1m ${condition} --columns name`)).toBe('0 | default')
  expect(await select('status --wait 1ms --exit-code --where name=b --columns name')).toBe(
    '7 | Error: no member matches --where after 0.001s',
  )
  const [port] = await freePorts(1)
  const url = `http://[::1]:${port}`
  const added = await select(`member add b --learner --peer-urls ${url} --columns initialCluster`)
  const own = (await select('member list --where name=default --columns peerUrls')).slice(4)
  expect(added.slice(4).split(',').sort()).toEqual([`b=${url}`, `default=${own}`])
  expect(await select(`member list --where peerUrls=${url} --columns hosts`)).toBe('0 | ::1')
})
