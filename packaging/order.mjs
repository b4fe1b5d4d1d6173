// This module records which bytecode the most common commands use, so that the single executable
// can store that bytecode contiguously and read fewer pages at startup.
//
// A preliminary build of the executable does the recording. It runs the commands against a server
// that is also that executable.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'

/**
 * The most common commands come first, and so does their code. The first four use the fast path.
 */
const commands = [
  'get k',
  'put k v',
  'del k',
  'member list',
  'get k --prefix',
  'get k -w json',
  'put k v --prev-kv',
  'watch k --rev=1 --count=1',
  'lease grant 60',
  'lease list',
  'endpoint health',
  'get k --user=root:password',
  'endpoint status',
  'user list',
  'member list --write-out=table',
]

/**
 * Runs each command with `executable` and returns the paths of the order files that it writes to
 * `folder`.
 */
export async function codeOrders(executable, folder) {
  const env = { HOME: folder, PATH: process.env.PATH ?? '' }
  const listenFlags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
  const args = ['server', '--data-dir=', '--log-level=error', ...listenFlags]
  const server = spawn(executable, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const stopped = once(server, 'exit')
  try {
    const [line] = await Promise.race([once(server.stdout, 'data'), stopped])
    const ETCDCTL_ENDPOINTS = String(line).trim().split(' ').at(-1)
    return commands.map((command, index) => {
      const file = path.join(folder, `${index}.order`)
      const recordingEnv = { ...env, ETCDCTL_ENDPOINTS, BUN_BYTECODE_ORDER_OUT: file }
      execFileSync(executable, command.split(' '), { env: recordingEnv, timeout: 60_000 })
      return file
    })
  } finally {
    server.kill('SIGTERM')
    await stopped
  }
}
