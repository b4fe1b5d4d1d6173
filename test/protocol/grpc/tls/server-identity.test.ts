// Which servers a client takes for the ones that it means to reach: as strict as Go, no stricter.
// Each server shows a chain of certificates; `ca` is what the client was told to trust.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/clock.js'
import { echo, failure, open, serve } from '../ends.js'

const chain = path.join(import.meta.dirname, '../../../../fixtures/tls/chain')
const pem = (...names: readonly string[]): string =>
  names.map((name) => readFileSync(path.join(chain, `${name}.crt`), 'latin1')).join('')
const key = readFileSync(path.join(chain, 'server.key'), 'latin1')

/** Undefined: the call is served. Else why the connection does not stand. */
async function refusal(
  shown: readonly string[],
  trusted: readonly string[],
  { year, serverName = '127.0.0.1' }: { serverName?: string; year?: number } = {},
): Promise<string | undefined> {
  const at = { host: '127.0.0.1', port: 0, tls: { cert: pem(...shown), key } }
  const { address } = await serve({ '/t.S/Echo': echo }, { at })
  const wall = year === undefined ? systemClock.wall : () => Date.UTC(year, 0)
  const clock = { ...systemClock, wall }
  const channel = open(address, { tls: { ca: pem(...trusted), serverName }, clock })
  let isServed = false
  const call = channel.unary('/t.S/Echo', Buffer.from('hello')).then(
    () => {
      isServed = true
    },
    () => {},
  )
  while (!isServed && channel.lastConnectError === undefined) await new Promise(setImmediate)
  const reason = channel.lastConnectError?.message.replace(/^\S+ /, '')
  await channel.close()
  await call
  return reason
}

test.each<[string, string[], string[]]>([
  ['a chain up to a root', ['server', 'intermediate'], ['root']],
  ['an intermediate is enough', ['server'], ['intermediate']],
  ['an intermediate that the server shows, too', ['server', 'intermediate'], ['intermediate']],
  ['an intermediate below a root', ['server', 'intermediate', 'root'], ['intermediate']],
  ["the server's own certificate is enough", ['server'], ['server']],
  ['its own, with the rest of its chain', ['server', 'intermediate'], ['server']],
  ['one of several', ['server'], ['root', 'impostor', 'server-expired', 'intermediate']],
])('taken: %s', async (_name, shown, trusted) => {
  expect(await refusal(shown, trusted)).toBeUndefined()
})

const unknown = 'certificate signed by unknown authority'
const expired = 'certificate has expired'
const otherPurpose = 'certificate specifies an incompatible key usage'

test.each<[string, string[], string[], string]>([
  ['an authority that did not sign it', ['server'], ['root'], unknown],
  ['one of the same name with another key', ['server'], ['impostor'], unknown],
  ['another certificate of the same server', ['server'], ['server-other-name'], unknown],
  ['nobody trusted', ['server', 'intermediate', 'root'], [], unknown],
  ['a certificate that a server signed', ['below-server', 'server'], ['server'], otherPurpose],
  ['the same below a root', ['below-server', 'server', 'intermediate'], ['root'], otherPurpose],
  ['an expired one', ['server-expired'], ['intermediate'], expired],
  ['an expired one that is trusted itself', ['server-expired'], ['server-expired'], expired],
  ['an expired authority', ['server'], ['intermediate-expired'], unknown],
  ['an expired one on the way', ['server', 'intermediate-expired'], ['root'], expired],
  ['one for clients only', ['client-only'], ['intermediate'], otherPurpose],
  ['one for clients only that is trusted itself', ['client-only'], ['client-only'], otherPurpose],
])('refused: %s', async (_name, shown, trusted, reason) => {
  expect(await refusal(shown, trusted)).toBe(reason)
})

test('another name is refused', async () => {
  const serverName = 'localhost'
  const reason = 'certificate is valid for other.example, not localhost'
  for (const trusted of ['intermediate', 'server-other-name']) {
    expect(await refusal(['server-other-name'], [trusted], { serverName })).toBe(reason)
  }
})

test('a common name is no name', async () => {
  const serverName = 'localhost'
  const reason = 'certificate relies on legacy Common Name field, use SANs instead'
  for (const trusted of ['intermediate', 'server-no-names']) {
    expect(await refusal(['server-no-names'], [trusted], { serverName })).toBe(reason)
  }
})

test('an authority that runs out while the client lives is trusted no longer', async () => {
  const at = { host: '127.0.0.1', port: 0, tls: { cert: pem('server'), key } }
  const { address, server } = await serve({ '/t.S/Echo': echo }, { at })
  let year = 2026
  const clock = { ...systemClock, wall: () => Date.UTC(year, 0, 2) }
  const channel = open(address, { tls: { ca: pem('intermediate') }, clock })
  await channel.unary('/t.S/Echo', Buffer.from('hello'))
  year = 2121
  server.destroyConnections()
  while (channel.peer !== undefined) await new Promise(setImmediate)
  const call = failure(channel.unary('/t.S/Echo', Buffer.from('hello')))
  while (channel.lastConnectError === undefined) await new Promise(setImmediate)
  expect(channel.lastConnectError.message).toContain(unknown)
  await channel.close()
  await call
})

test('a certificate that is trusted itself has to be valid now', async () => {
  expect(await refusal(['server'], ['server'], { year: 2019 })).toBe('certificate is not yet valid')
  expect(await refusal(['server'], ['server'], { year: 2121 })).toBe(expired)
})
