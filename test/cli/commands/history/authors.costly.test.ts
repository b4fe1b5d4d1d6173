// Tests `history --who`, which reads the user of each change from the WAL of a stopped member. It
// must include changes written before the database was saved, and must not name a user whose
// identical request was denied.
import { X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

async function writeAsSeveralUsers(endpoint: string): Promise<void> {
  const runAs = async (user: string, line: string, code = 0) => {
    const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: `${user}:pw` }) }
    const result = await run(line.split(' '), { env, connection: 'real' })
    expect([result.code, result.stderr]).toEqual([code, code === 0 ? '' : expect.anything()])
  }
  for (const line of [
    ...['put /a/x early', 'user add root:pw', 'user add ann:pw', 'user add eve:pw'],
    ...['role add app', 'role grant-permission app readwrite /a/ --prefix'],
    ...['user grant-role ann app', 'auth enable'],
  ]) {
    await runAs('', line)
  }
  await runAs('ann', 'put /a/x 1')
  await runAs('root', 'put /a/y 1')
  await runAs('root', 'put /other 1')
  await runAs('eve', 'put /a/y 2', 1) // This request is denied, but etcd still logs it.
  await runAs('ann', 'put /a/y 2')
  await runAs('root', 'del /a/x')
}

async function readAuthors(dataDir: string): Promise<unknown> {
  const { code, stdout, stderr } = await run([
    'history',
    '/a/',
    '--who',
    '--from',
    dataDir,
    '-w',
    'jsonl',
  ])
  const rows = `${stdout}`
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const explanation = expect.stringMatching(/ before revision \d+, where the WAL .* begins\n$/)
  expect([code, stderr]).toEqual([0, rows.every(({ who }) => who) ? '' : explanation])
  return rows.map(({ event, key, who }) => [event, key, who])
}

const expected = [
  ['PUT', '/a/x', undefined],
  ['PUT', '/a/x', 'ann'],
  ['PUT', '/a/y', 'root'],
  ['PUT', '/a/y', 'ann'],
  ['DELETE', '/a/x', 'root'],
]

test('names the user of each change on a tsctl member', async () => {
  await using server = await startEmbedded()
  await writeAsSeveralUsers(server.endpoint)
  await server.stop()
  expect(await readAuthors(server.dataDir)).toEqual(expected)
  const { stdout } = await run(['history', '/a/x', '--who', '--from', server.dataDir])
  expect(`${stdout}`).toMatch(/PUT +1 B {2}1 {2}by ann\n.*DELETE.* by root\n$/)
})

describeWithEtcd('users of a member of etcd', () => {
  // The tests below stop their member with SIGTERM.
  const signals = repetitions<NodeJS.Signals[]>({
    always: ['SIGKILL'],
    all: ['SIGTERM', 'SIGKILL'],
  })
  test.each(signals)('are named after the member is stopped with %s', async (signal) => {
    await using etcd = await startRealEtcd()
    await writeAsSeveralUsers(etcd.endpoint)
    await etcd.stop(signal)
    expect(await readAuthors(`${etcd.dir}/data`)).toEqual(expected)
  })

  test('are ambiguous once the permissions no longer show whose request succeeded', async () => {
    await using etcd = await startRealEtcd()
    await writeAsSeveralUsers(etcd.endpoint)
    await etcd.etcdctl(['--user=root:pw', 'user', 'revoke-role', 'ann', 'app'])
    await etcd.stop()
    const authors = await readAuthors(`${etcd.dir}/data`)
    expect(authors).toEqual(expected.with(3, ['PUT', '/a/y', 'eve or ann']))
  })

  test('are the names of client certificates if authentication was never enabled', async () => {
    const file = (name: string) => path.join(import.meta.dirname, '../../../../fixtures/tls', name)
    const flags = [
      ...['--cert-file', file('server.crt'), '--key-file', file('server.key')],
      ...['--client-cert-auth', '--trusted-ca-file', file('ca.crt')],
    ]
    await using etcd = await startRealEtcd({ scheme: 'https', flags })
    const env = {
      ETCDCTL_ENDPOINTS: `https://${etcd.endpoint}`,
      ETCDCTL_CACERT: file('ca.crt'),
      ETCDCTL_CERT: file('client.crt'),
      ETCDCTL_KEY: file('client.key'),
    }
    await run(['put', '/a/x', '1'], { env, connection: 'real' })
    await run(['auth', 'disable'], { env, connection: 'real' })
    await etcd.stop()
    const { subject } = new X509Certificate(await readFile(file('client.crt')))
    const name = /^CN=(.*)$/m.exec(subject)?.[1]
    expect(await readAuthors(`${etcd.dir}/data`)).toEqual([['PUT', '/a/x', name]])
  })
})

test('reports that no user is recorded if authentication was off', async () => {
  await using server = await startEmbedded()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'a', '1'], { env, connection: 'real' })
  await server.stop()
  const { stdout, stderr } = await run(['history', 'a', '--who', '--from', server.dataDir])
  expect(`${stdout}`).not.toContain(' by ')
  expect(stderr).toContain('no users can be shown: authentication was disabled')
})

test('says where to find the users if it can name no author on a running cluster', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const options = { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real' } as const
  for (const value of ['1', '2']) await run(['put', 'a', value], options)
  const { stderr } = await run(['history', 'a', '--who'], options)
  expect(stderr).toMatch(/^etcd user names are not shown, .* to --from\n$/)
})

test('warns if the field manager of the oldest change cannot be confirmed', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${server.port}` }
  const tsctl = createTsctl({ env })
  const key = '/registry/example.com/gizmos/g'
  const managedFields = [{ manager: 'alice', fieldsV1: { 'f:spec': {} } }]
  const object = {
    apiVersion: 'example.com/v1',
    kind: 'Gizmo',
    metadata: { name: 'g', managedFields },
  }
  for (const spec of [{ size: 1 }, {}]) await tsctl('put', key, JSON.stringify({ ...object, spec }))
  const warning = 'such as revision 3) is a guess'
  expect((await tsctl('history', key, '--who')).stderr).not.toContain(warning)
  await tsctl('compaction 3')
  expect((await tsctl('history', key, '--who')).stderr).toContain(warning)
})

test('does not look for a log below a source that is a file', async () => {
  await using server = await startEmbedded({ storage: 'disk' })
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${server.port}` }
  const file = path.join(server.dataDir, 'saved.db')
  for (const args of [
    ['put', 'a', '1'],
    ['snapshot', 'save', file],
  ])
    await run(args, { env, connection: 'real' })
  const { code, stderr } = await run(['history', 'a', '--who', '--from', file])
  expect([code, stderr]).toEqual([
    0,
    expect.stringContaining('data directory of a stopped member to --from'),
  ])
})
