// history --who: the log of a stopped member names the user of each change, also of one that was
// written before the database was saved, and not who was refused the same.
import { expect, test } from 'vitest'
import { startEmbedded } from '../../../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/real-etcd.js'
import { run } from '../../framework/run.js'

async function write(endpoint: string): Promise<void> {
  const as = async (user: string, line: string, code = 0) => {
    const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: `${user}:pw` }) }
    const got = await run(line.split(' '), { env, connection: 'real' })
    expect([got.code, got.stderr]).toEqual([code, code === 0 ? '' : expect.anything()])
  }
  for (const line of [
    ...['put /a/x early', 'user add root:pw', 'user add ann:pw', 'user add eve:pw'],
    ...['role add app', 'role grant-permission app readwrite /a/ --prefix'],
    ...['user grant-role ann app', 'auth enable'],
  ]) {
    await as('', line)
  }
  await as('ann', 'put /a/x 1')
  await as('root', 'put /a/y 1')
  await as('root', 'put /other 1')
  await as('eve', 'put /a/y 2', 1) // refused, but in the log
  await as('ann', 'put /a/y 2')
  await as('root', 'del /a/x')
}

async function whoWrote(dataDir: string): Promise<unknown> {
  const { code, stdout, stderr } = await run([
    'history',
    '/a/',
    '--who',
    '--from',
    dataDir,
    '-w',
    'jsonl',
  ])
  expect([code, stderr]).toEqual([0, expect.stringMatching(/ names users from revision \d+ on\n$/)])
  const rows = `${stdout}`
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  return rows.map(({ event, key, who }) => [event, key, who])
}

const expected = [
  ['PUT', '/a/x', undefined],
  ['PUT', '/a/x', 'ann'],
  ['PUT', '/a/y', 'root'],
  ['PUT', '/a/y', 'ann'],
  ['DELETE', '/a/x', 'root'],
]

test('users of a member of ours', async () => {
  await using server = await startEmbedded({ config: { bcryptCost: 4 } })
  await write(server.endpoint)
  await server.stop()
  expect(await whoWrote(server.dataDir)).toEqual(expected)
  const { stdout } = await run(['history', '/a/x', '--who', '--from', server.dataDir])
  expect(`${stdout}`).toMatch(/PUT +1 B {2}1 {2}by ann\n.*DELETE.* by root\n$/)
  // What ann may do now says nothing any more of what she, or eve, could do then.
  await server.restart()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'root:pw' }
  await run(['user', 'revoke-role', 'ann', 'app'], { env, connection: 'real' })
  await server.stop()
  expect(await whoWrote(server.dataDir)).toEqual(expected.with(3, ['PUT', '/a/y', 'eve or ann']))
})

describeWithEtcd('users of a member of etcd', () => {
  test.each(['SIGTERM', 'SIGKILL'] as const)('after %s', async (signal) => {
    await using etcd = await startRealEtcd()
    await write(etcd.endpoint)
    await etcd.stop(signal)
    expect(await whoWrote(`${etcd.dir}/data`)).toEqual(expected)
  })
})

test('without authentication the log names nobody, and says so', async () => {
  await using server = await startEmbedded()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  await run(['put', 'a', '1'], { env, connection: 'real' })
  await server.stop()
  const { stdout, stderr } = await run(['history', 'a', '--who', '--from', server.dataDir])
  expect(`${stdout}`).not.toContain(' by ')
  expect(stderr).toContain('records no users: authentication was disabled')
})
