// Tests how the client verifies server certificates, which must be exactly as strict as in Go. Each
// server presents a certificate chain, and `ca` holds the certificates that the client trusts.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { echo, failure, open, serve } from '../../../support/grpc/harness.js'

const chain = path.join(import.meta.dirname, '../../../../fixtures/tls/chain')
const pem = (...names: readonly string[]): string =>
  names.map((name) => readFileSync(path.join(chain, `${name}.crt`), 'latin1')).join('')
const key = readFileSync(path.join(chain, 'server.key'), 'latin1')

/** Returns the reason why the connection fails, or undefined if the call succeeds. */
async function verificationError(
  presented: readonly string[],
  trusted: readonly string[],
  { year, serverName = '127.0.0.1' }: { serverName?: string; year?: number } = {},
): Promise<string | undefined> {
  const at = { host: '127.0.0.1', port: 0, tls: { cert: pem(...presented), key } }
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
  ['a trusted server certificate sent with its chain', ['server', 'intermediate'], ['server']],
  [
    'one match among several trusted certificates',
    ['server'],
    ['root', 'impostor', 'server-expired', 'intermediate'],
  ],
])('accepts: %s', async (_name, presented, trusted) => {
  expect(await verificationError(presented, trusted)).toBeUndefined()
})

const unknown = 'certificate signed by unknown authority'
const expired = 'certificate has expired'
const otherPurpose = 'certificate specifies an incompatible key usage'

test.each<[string, string[], string[], string]>([
  ['an authority that did not sign it', ['server'], ['root'], unknown],
  ['a CA with the same name but another key', ['server'], ['impostor'], unknown],
  ['another certificate of the same server', ['server'], ['server-other-name'], unknown],
  ['an empty trust list', ['server', 'intermediate', 'root'], [], unknown],
  ['a certificate that a server signed', ['below-server', 'server'], ['server'], otherPurpose],
  [
    'a server-signed certificate below a trusted root',
    ['below-server', 'server', 'intermediate'],
    ['root'],
    otherPurpose,
  ],
  ['an expired certificate', ['server-expired'], ['intermediate'], expired],
  ['a directly trusted expired certificate', ['server-expired'], ['server-expired'], expired],
  ['an expired authority', ['server'], ['intermediate-expired'], unknown],
  ['an expired intermediate', ['server', 'intermediate-expired'], ['root'], expired],
  ['a client-only certificate', ['client-only'], ['intermediate'], otherPurpose],
  ['a directly trusted client-only certificate', ['client-only'], ['client-only'], otherPurpose],
])('rejects: %s', async (_name, presented, trusted, reason) => {
  expect(await verificationError(presented, trusted)).toBe(reason)
})

test('rejects a certificate for another host name', async () => {
  const serverName = 'localhost'
  const reason = 'certificate is valid for other.example, not localhost'
  for (const trusted of ['intermediate', 'server-other-name']) {
    expect(await verificationError(['server-other-name'], [trusted], { serverName })).toBe(reason)
  }
})

test('rejects a certificate that has only a Common Name and no SAN', async () => {
  const serverName = 'localhost'
  const reason = 'certificate relies on legacy Common Name field, use SANs instead'
  for (const trusted of ['intermediate', 'server-no-names']) {
    expect(await verificationError(['server-no-names'], [trusted], { serverName })).toBe(reason)
  }
})

test('stops trusting a CA that expires during the lifetime of the client', async () => {
  const at = { host: '127.0.0.1', port: 0, tls: { cert: pem('server'), key } }
  const { address, server } = await serve({ '/t.S/Echo': echo }, { at })
  let year = 2026
  const clock = { ...systemClock, wall: () => Date.UTC(year, 0, 2) }
  const channel = open(address, { tls: { ca: pem('intermediate') }, clock })
  await channel.unary('/t.S/Echo', Buffer.from('hello'))
  year = 2121
  server.destroyConnections()
  while (channel.peerAddress !== undefined) await new Promise(setImmediate)
  const call = failure(channel.unary('/t.S/Echo', Buffer.from('hello')))
  while (channel.lastConnectError === undefined) await new Promise(setImmediate)
  expect(channel.lastConnectError.message).toContain(unknown)
  await channel.close()
  await call
})

test('a directly trusted certificate must be within its validity period', async () => {
  expect(await verificationError(['server'], ['server'], { year: 2019 })).toBe(
    'certificate is not yet valid',
  )
  expect(await verificationError(['server'], ['server'], { year: 2121 })).toBe(expired)
})
