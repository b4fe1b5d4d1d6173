// Tests when a starting member accepts gRPC connections. Clients send calls to every member that
// has completed the HTTP/2 handshake, so a member must not complete it while it cannot serve them.
import { once } from 'node:events'
import http2 from 'node:http2'
import { expect, test } from 'vitest'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { freePorts } from '../support/network/free-ports.js'
import { eventually } from '../support/servers/cluster.js'
import { createInProcessMembers } from '../support/servers/in-process-members.js'

ignoreStalls()

/** Connects as soon as the port serves HTTP/1.1, and records when the server's SETTINGS arrive. */
async function connectEarly(url: string) {
  const requestVersion = async () => (await fetch(`${url}/version`)).status
  await eventually('the port is open', requestVersion)
  const session = http2.connect(url)
  const state = { hasHandshake: false }
  const handshake = once(session, 'remoteSettings').then(() => {
    state.hasHandshake = true
  })
  await once(session, 'connect')
  return { state, handshake, requestVersion, [Symbol.dispose]: () => session.destroy() }
}

test('a starting member completes the handshake only when it is ready', async () => {
  await using members = await createInProcessMembers(2)
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`
  await Promise.all([members.start(0), members.start(1)])
  await members.kill()
  const starting = members.start(0, { listenClientUrls: [url], electionTimeoutMs: 50_000 })
  using client = await connectEarly(url)
  // The server handles these requests after the connection above.
  for (let count = 0; count < 3; count++) expect(await client.requestVersion()).toBe(200)
  expect(client.state.hasHandshake).toBe(false)
  await Promise.all([starting, members.start(1), client.handshake])
})

test('a starting member that finds no leader completes the handshake', async () => {
  await using members = await createInProcessMembers(2)
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`
  const timing = { heartbeatIntervalMs: 10, electionTimeoutMs: 100 }
  const starting = members.start(0, { listenClientUrls: [url], ...timing })
  using client = await connectEarly(url)
  await client.handshake
  expect(client.state.hasHandshake).toBe(true)
  await Promise.all([starting, members.start(1)])
})
