// Tests that a denied maintenance command asks for the role root, not for a permission on keys.
import { beforeAll, expect, test } from 'vitest'
import { mayHaveBeenApplied } from '../../../src/connection/failure-rules.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { failing, run } from '../../support/cli/run.js'
import { suiteResource } from '../../support/runner/suite-resource.js'

const server = suiteResource(() => startServer({ auth: { rootPassword: 'pw' } }))

const runAs = (user: string, line: string) =>
  run([...line.split(' '), `--endpoints=${server.endpoint}`, `--user=${user}:pw`], {
    connection: 'real',
  })

beforeAll(async () => {
  await runAs('root', 'user add shop:pw')
})

const explanation = /^this request needs the role root, which user shop does not have; /m

test.each(['compaction 1', 'compaction --keep 0', 'defrag'])('%s', async (line) => {
  const { code, stderr } = await runAs('shop', line)
  expect([code, stderr]).toEqual([1, expect.stringMatching(explanation)])
})

test('snapshot save', async () => {
  const { code, stderr } = await runAs('shop', 'snapshot save -')
  expect([code, stderr]).toEqual([5, expect.stringMatching(explanation)])
})

test('root with a wrong password is not told to log in as root', async () => {
  const args = ['get', 'k', `--endpoints=${server.endpoint}`, '--user=root:wrong']
  const { stderr } = await run(args, { connection: 'real' })
  expect(stderr).toMatch(/^the password of user root is wrong; .*`user passwd --data-dir`\n/)
})

test('the text with which etcd 3.4 and 3.5 deny a maintenance call', async () => {
  const denial = new RpcError(Status.unknown, 'auth: permission denied')
  expect(mayHaveBeenApplied(denial, { needsLeader: false })).toBe(false)
  const defragment = failing(denial)
  const connection = () => ({ maintenance: { defragment } })
  expect((await run(['defrag', '--user=shop:pw'], { connection })).stderr).toMatch(explanation)
})

test('doctor explains a denial to a user whose name it does not know', async () => {
  await using denying = await startServer()
  const denial = { code: 'PermissionDenied', message: 'etcdserver: permission denied' } as const
  denying.faults.fail('Maintenance/Status', { ...denial, times: Number.POSITIVE_INFINITY })
  const args = ['doctor', '--timeout=30s', `--endpoints=${denying.endpoint}`]
  const { stdout } = await run(args, { connection: 'real' })
  expect(`${stdout}`).toContain('which the user of this certificate or token does not have')
})

test('compaction --keep explains that it does not take a duration', async () => {
  const { code, stderr } = await run(['compaction', '--keep', '1h'])
  expect([code, stderr]).toEqual([1, expect.stringContaining('must be a number of revisions')])
})
