// Tests that the server verifies a password only while its caller waits. It logs each wrong
// password that it has hashed.
import { expect, test } from 'vitest'
import { TokenClient } from '../support/clients/token-client.js'
import { startEmbedded } from '../support/servers/embedded.js'

const loginCount = 40

/** Returns how many wrong passwords the server has hashed before it accepts the right one. */
async function countHashes({ callersLeave }: { callersLeave: boolean }): Promise<number> {
  // Hashes of this cost run one after the other, without worker threads.
  await using server = await startEmbedded({ storage: 'memory', config: { bcryptCost: 7 } })
  await using client = new TokenClient(server.port)
  await client.call('UserAdd', { name: 'root', password: 'secret' })
  await client.call('UserGrantRole', { user: 'root', role: 'root' })
  await client.call('AuthEnable', {})
  await using callers = new TokenClient(server.port)
  const logins = Array.from({ length: loginCount }, () =>
    callers.outcome('Authenticate', { name: 'root', password: 'old' }),
  )
  await Promise.race(logins)
  if (callersLeave) await callers[Symbol.asyncDispose]()
  const token = await client.logIn('root', 'secret')
  expect((await client.call('UserList', {}, token)).users).toEqual(['root'])
  await Promise.all(logins)
  return server.log.filter((line) => line.includes('invalid authentication was requested')).length
}

test('a login does not wait for the hashes of callers that have left', async () => {
  expect(await countHashes({ callersLeave: true })).toBeLessThan(loginCount / 2)
})

test('the password of every caller that waits is verified', async () => {
  expect(await countHashes({ callersLeave: false })).toBe(loginCount)
})
