// Tests a server that receives more connections than its open-file limit allows. It must refuse the
// excess connections and still be able to write its log and checkpoints.
import { once } from 'node:events'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ConnectionLimiter } from '../../src/protocol/grpc/server/connection-limiter.js'
import { connected } from '../support/clients/connecting.js'
import { testDir } from '../support/disks/test-dirs.js'
import { startServerProcess } from '../support/servers/server-process.js'

test('idle connections cannot use up the file descriptors that the server needs', async () => {
  const dir = testDir()
  await using server = await startServerProcess([`--data-dir=${dir}/data`], { openFiles: 256 })
  await using client = await connected(server.endpoint)
  await client.kv.put({ key: Buffer.from('k') })
  const sockets = Array.from({ length: 300 }, () => net.connect(server.port, '127.0.0.1'))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
  })
  // The connection limit is 256 minus 150 reserved descriptors, and `client` uses one connection.
  const refused = sockets.map((socket) => once(socket.on('error', () => {}).resume(), 'close'))
  let refusedCount = 0
  await new Promise<void>((resolve) => {
    for (const closed of refused) closed.then(() => ++refusedCount === 195 && resolve())
  })
  await client.kv.put({ key: Buffer.from('k') })
  expect(await server.stop('SIGTERM')).toBe(0)
  expect(server.log).toEqual([expect.stringContaining('refusing connections')])
})

test('peers can connect when the client limit is reached, and closed connections free their slots', () => {
  const limiter = new ConnectionLimiter(() => 400)
  const clients = Array.from({ length: 250 }, () => new net.Socket())
  expect(clients.every((socket) => limiter.tryAdmit(socket))).toBe(true)
  expect(limiter.tryAdmit(new net.Socket())).toBe(false)
  expect(limiter.tryAdmit(new net.Socket(), { isMember: true })).toBe(true)
  clients[0]?.emit('close')
  expect(limiter.tryAdmit(new net.Socket())).toBe(true)
})

test.each([
  { openFiles: 100, members: 20, clients: 20 },
  { openFiles: 200, members: 85, clients: 40 },
  { openFiles: 1024, members: 512, clients: 437 },
])('peers leave $clients of $openFiles descriptors to clients', ({ openFiles, ...expected }) => {
  const limiter = new ConnectionLimiter(() => openFiles)
  const countAdmitted = (isMember: boolean) =>
    Array.from({ length: openFiles }).filter(() => limiter.tryAdmit(new net.Socket(), { isMember }))
      .length
  expect({ members: countAdmitted(true), clients: countAdmitted(false) }).toEqual(expected)
})
