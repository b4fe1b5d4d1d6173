// Tests listening on a unix socket whose path exists. A stale socket file from a killed server must
// not prevent the next start, but a socket in use or a file of another type must be left alone.
import { once } from 'node:events'
import { link, readFile, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { openPort } from '../../../src/protocol/grpc/server/listener.js'
import { testDir } from '../../support/disks/test-dirs.js'

function createServer(): net.Server {
  const server = net.createServer((socket) => socket.destroy())
  onTestFinished(() => void server.close())
  return server
}

test('replaces the stale socket file of a killed server', async () => {
  const path = `${testDir()}/etcd.sock`
  const killed = createServer()
  await openPort(killed, { path: `${path}.first` })
  // Closing removes only the original path, so the hard link remains as if the server had been
  // killed.
  await link(`${path}.first`, path)
  killed.close()
  await once(killed, 'close')
  await openPort(createServer(), { path })
  await once(net.connect(path), 'connect')
})

test('does not replace a socket in use or a regular file', async () => {
  const path = `${testDir()}/etcd.sock`
  await openPort(createServer(), { path })
  await expect(openPort(createServer(), { path })).rejects.toThrow('EADDRINUSE')
  await once(net.connect(path), 'connect')
  await writeFile(`${path}.txt`, 'notes')
  await expect(openPort(createServer(), { path: `${path}.txt` })).rejects.toThrow('EADDRINUSE')
  expect(await readFile(`${path}.txt`, 'utf8')).toBe('notes')
})
