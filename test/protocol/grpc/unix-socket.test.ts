// The file of a unix socket: a killed server leaves it behind, which must not keep the next one
// from starting; one that is in use, or is no socket at all, is left alone.
import { once } from 'node:events'
import { link, readFile, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { expect, test } from 'vitest'
import { openPort } from '../../../src/protocol/grpc/server/listener.js'
import { onTestEnd, tempDir } from './ends.js'

function newServer(): net.Server {
  const server = net.createServer((socket) => socket.destroy())
  onTestEnd(() => void server.close())
  return server
}

test('the file that a killed server left behind is replaced', async () => {
  const path = `${await tempDir()}/etcd.sock`
  const killed = newServer()
  await openPort(killed, { path: `${path}.first` })
  // Closing removes the file by its own name alone, as if there had been no time for it.
  await link(`${path}.first`, path)
  killed.close()
  await once(killed, 'close')
  await openPort(newServer(), { path })
  await once(net.connect(path), 'connect')
})

test('a socket in use and a file of another kind stay', async () => {
  const path = `${await tempDir()}/etcd.sock`
  await openPort(newServer(), { path })
  await expect(openPort(newServer(), { path })).rejects.toThrow('EADDRINUSE')
  await once(net.connect(path), 'connect')
  await writeFile(`${path}.txt`, 'notes')
  await expect(openPort(newServer(), { path: `${path}.txt` })).rejects.toThrow('EADDRINUSE')
  expect(await readFile(`${path}.txt`, 'utf8')).toBe('notes')
})
