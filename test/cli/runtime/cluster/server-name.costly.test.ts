// These tests cover --tls-server-name against a server whose certificate does not list its address.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import tls from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseFastCommand } from '../../../../src/cli/fast-path/commands.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'

ignoreStalls()

const pem = (name: string): string => readFileSync(tlsFixture(`chain/${name}`), 'utf8')
const identity = (name: string) => ({
  cert: pem(name) + pem('intermediate.crt'),
  key: pem('server.key'),
})

const name = 'other.example'
const cacert = tlsFixture('chain/root.crt')

let tunneled: Awaited<ReturnType<typeof startServer>>
let direct: typeof tunneled
const urlOf = ({ port }: { port: number }): string => `https://127.0.0.1:${port}`

const tsctl = createTsctl(() => ({
  env: { ETCDCTL_ENDPOINTS: urlOf(tunneled), ETCDCTL_CACERT: cacert },
}))

beforeAll(async () => {
  tunneled = await startServer({ tls: identity('server-other-name.crt') })
  direct = await startServer({ tls: identity('server.crt') })
  await tsctl(`put /a/k v --tls-server-name ${name}`)
})
afterAll(async () => {
  await tunneled?.stop()
  await direct?.stop()
})

test.each(['get /a/k', 'endpoint status --cluster', 'endpoint health --cluster', 'status'])(
  '`%s` verifies the certificate against the name',
  async (line) => {
    expect(await tsctl(`${line} --tls-server-name ${name}`)).toMatchObject({ code: 0 })
    expect((await tsctl(`${line} --tls-server-name wrong.example`)).code).not.toBe(0)
  },
)

test('the error for a name mismatch suggests the flag', async () => {
  expect((await tsctl('get /a/k')).stderr).toContain(`use --tls-server-name=${name}\n`)
})

test('every connection of doctor sends the name', async () => {
  const names: unknown[] = []
  const options = { ...identity('server-other-name.crt'), ALPNProtocols: ['h2', 'http/1.1'] }
  await using server = tls.createServer(options, (socket) => {
    names.push(socket.servername)
    socket.on('error', () => undefined).resume()
    socket.end('HTTP/1.1 404 Not Found\r\n\r\n')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const env = { ETCDCTL_TLS_SERVER_NAME: name, ETCDCTL_COMMAND_TIMEOUT: '1s' }
  await tsctl(`doctor --endpoints ${urlOf(server.address() as AddressInfo)}`, { env })
  expect(new Set(names)).toEqual(new Set([name]))
})

test('a context stores the name, and a second cluster uses only its own', async () => {
  using contexts = await withContexts()
  const env = { ...contexts.env, ETCDCTL_TLS_SERVER_NAME: name }
  await tsctl('context set tunneled', { env })
  await tsctl('context set direct --endpoints', urlOf(direct), '--cacert', cacert, { env })
  expect(contexts.text().match(/tlsServerName: .*/g)).toEqual([`tlsServerName: ${name}`])
  expect((await tsctl('get /a/k --context direct', { env })).code).toBe(0)
  expect((await tsctl('get /a/k --from direct', { env })).code).toBe(0)
  expect((await tsctl('get /a/k --context direct --from tunneled --raw', { env })).shown).toBe('v')
  expect((await tsctl(`get /a/k --from ${urlOf(tunneled)} --raw`, { env })).shown).toBe('v')
})

test.each([
  ['its own cluster', () => '/b', `--tls-server-name ${name} rollback`],
  ['a second cluster', () => `--to ${urlOf(direct)}`, '--tls-server-name= rollback'],
])('the undo of a copy to %s works in the same shell', async (_title, target, flag) => {
  using folder = await withContexts()
  const env = { XDG_STATE_HOME: folder.folder, ETCDCTL_TLS_SERVER_NAME: name }
  const copy = await tsctl(`copy /a ${target()} --yes`, { env, terminal: { columns: 400 } })
  const [, undo = ''] = /undo: tsctl (.*)/.exec(copy.shown) ?? []
  expect(undo, copy.shown).toContain(flag)
  expect(await tsctl(splitWithShell(`tsctl ${undo} --yes`), { env })).toMatchObject({ code: 0 })
})

test('the fast path leaves the name to the full CLI', async () => {
  const parse = (args: readonly string[], env = {}) =>
    parseFastCommand(['get', 'k', '--cacert', cacert, ...args], { env, program: 'tsctl' })
  expect(await parse([])).toBeDefined()
  expect(await parse(['--tls-server-name', name])).toBeUndefined()
  expect(await parse([], { ETCDCTL_TLS_SERVER_NAME: name })).toBeUndefined()
})
