// auth can-i: the answer of the server for a user who may not look at roles, and no trace of it.
import { describe, expect, test } from 'vitest'
import { startEmbedded } from '../../../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/real-etcd.js'
import { run } from '../../framework/run.js'

async function answers(endpoint: string): Promise<void> {
  const as = async (user: string, ...words: string[]) => {
    const env = { ETCDCTL_ENDPOINTS: endpoint, ...(user && { ETCDCTL_USER: `${user}:pw` }) }
    const { code, stdout, stderr } = await run(words, { env, connection: 'real' })
    return `${code} ${stdout}${stderr}`.trimEnd()
  }
  expect(await as('', 'auth', 'can-i', 'write', '', '--prefix')).toBe('0 yes')
  await as('', 'user', 'add', 'root:pw')
  await as('', 'user', 'add', 'ann:pw')
  await as('', 'role', 'add', 'app')
  await as('', 'role', 'grant-permission', 'app', 'read', '/app/', '--prefix')
  await as('', 'role', 'grant-permission', 'app', 'write', '/app/port')
  await as('', 'user', 'grant-role', 'ann', 'app')
  await as('', 'put', '/app/port', '8080')
  expect(await as('', 'auth', 'enable')).toMatch(/^0 /)

  const canAnn = (...words: string[]) => as('ann', 'auth', 'can-i', ...words)
  expect(await canAnn('read', '/app/', '--prefix')).toBe('0 yes')
  expect(await canAnn('read', '/app/a', '/app/b')).toBe('0 yes')
  expect(await canAnn('read', '/', '--prefix')).toBe('7 no')
  expect(await canAnn('write', '/app/port')).toBe('0 yes')
  expect(await canAnn('write', '/app/', '--prefix')).toBe('7 no')
  expect(await canAnn('write', '/app/name', '-w', 'jsonl')).toBe(
    '7 {"operation":"write","key":"/app/name","allowed":false}',
  )
  expect(await as('root', 'auth', 'can-i', 'write', '', '--prefix')).toBe('0 yes')
  expect(await as('', 'auth', 'can-i', 'read', 'a')).toMatch(/^1 .*user name is empty$/s)
  expect(await as('root', 'get', '/app/port', '-w', 'jsonl')).toContain('"value":"8080"')
}

describe('on the bundled server', () => {
  test('who may do what', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    await answers(server.endpoint)
  })
})

describeWithEtcd('on a real etcd', () => {
  test('who may do what', async () => {
    await using etcd = await startRealEtcd()
    await answers(etcd.endpoint)
  })
})

test.each([
  ['auth can-i delete a', 'auth can-i needs read or write as its first argument'],
  ['auth can-i read', 'auth can-i needs one key and at most one range_end'],
])('%s', async (words, problem) => {
  const { code, stderr } = await run(words.split(' '))
  expect([code, stderr]).toEqual([128, `Error: ${problem}\n`])
})
