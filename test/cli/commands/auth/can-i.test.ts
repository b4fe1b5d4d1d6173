// Tests `auth can-i`: it reports the server's decision even for a user who may not read roles, and
// it changes nothing.
import { describe, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

async function checkCanI(endpoint: string): Promise<void> {
  const runAs = async (user: string, ...args: string[]) => {
    const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: `${user}:pw` }) }
    const { code, stdout, stderr } = await run(args, { env, connection: 'real' })
    return `${code} ${stdout}${stderr}`.trimEnd()
  }
  expect(await runAs('', 'auth', 'can-i', 'write', '', '--prefix')).toBe('0 yes')
  await runAs('', 'user', 'add', 'root:pw')
  await runAs('', 'user', 'add', 'ann:pw')
  await runAs('', 'role', 'add', 'app')
  await runAs('', 'role', 'grant-permission', 'app', 'read', '/app/', '--prefix')
  await runAs('', 'role', 'grant-permission', 'app', 'write', '/app/port')
  await runAs('', 'user', 'grant-role', 'ann', 'app')
  await runAs('', 'put', '/app/port', '8080')
  expect(await runAs('', 'auth', 'enable')).toMatch(/^0 /)

  const canAnn = (...args: string[]) => runAs('ann', 'auth', 'can-i', ...args)
  expect(await canAnn('read', '/app/', '--prefix')).toBe('0 yes')
  expect(await canAnn('read', '/app/a', '/app/b')).toBe('0 yes')
  expect(await canAnn('read', '/', '--prefix')).toBe('7 no')
  expect(await canAnn('write', '/app/port')).toBe('0 yes')
  expect(await canAnn('write', '/app/', '--prefix')).toBe('7 no')
  expect(await canAnn('write', '/app/name', '-w', 'jsonl')).toBe(
    '7 {"operation":"write","key":"/app/name","allowed":false}',
  )
  expect(await runAs('root', 'auth', 'can-i', 'write', '', '--prefix')).toBe('0 yes')
  expect(await runAs('', 'auth', 'can-i', 'read', 'a')).toMatch(/^1 .*user name is empty$/s)
  expect(await runAs('root', 'get', '/app/port', '-w', 'jsonl')).toContain('"value":"8080"')
}

describe('auth can-i on the bundled server', () => {
  test('reports the permissions of each user without changing any key', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    await checkCanI(server.endpoint)
  })
})

describeWithEtcd('on a real etcd', () => {
  test('reports the permissions of each user without changing any key', async () => {
    await using etcd = await startRealEtcd()
    await checkCanI(etcd.endpoint)
  })
})

test.each([
  ['auth can-i delete a', 'auth can-i needs read or write as its first argument'],
  ['auth can-i read', 'auth can-i needs one key and at most one range_end'],
])('rejects %s', async (args, message) => {
  const { code, stderr } = await run(args.split(' '))
  expect([code, stderr]).toEqual([128, `Error: ${message}\n`])
})
