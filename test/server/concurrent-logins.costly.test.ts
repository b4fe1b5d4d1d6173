// Tests that the password threads work in the built program. They run the source text of functions,
// which a bundler could change so that it fails on its own.
import { expect, test } from 'vitest'
import { outcomeOf, TokenClient } from '../support/clients/token-client.js'
import { startServerProcess } from '../support/servers/server-process.js'

test('concurrent logins get their own results, and no thread fails or outlives the server', async () => {
  await using server = await startServerProcess(['--bcrypt-cost=8'])
  await using client = new TokenClient(server.port)
  await client.call('UserAdd', { name: 'root', password: 'secret' })
  await client.call('UserGrantRole', { user: 'root', role: 'root' })
  await client.call('AuthEnable', {})
  const attempts = ['secret', 'secret', 'wrong', 'secret']
  const outcomes = await Promise.all(attempts.map((each) => outcomeOf(client.logIn('root', each))))
  expect(outcomes).toEqual(['ok', 'ok', expect.stringContaining('authentication failed'), 'ok'])
  expect(await server.stop('SIGTERM')).toBe(0)
  expect(server.log.filter((line) => line.includes('hashes passwords'))).toEqual([])
})
