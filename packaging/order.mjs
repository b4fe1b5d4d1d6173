// This module records which code the most common commands use, so that the single executable can
// store that code contiguously and read fewer pages at startup.
//
// A preliminary build of the executable does the recording. It runs the commands against a server
// that is also that executable.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { commandInput, contextCommands, shortCommands } from './typical-commands.mjs'

/**
 * Runs each command with `executable` and returns the paths of the order files that it writes to
 * `folder`.
 */
export async function codeOrders(executable, folder) {
  const env = { HOME: folder, PATH: process.env.PATH ?? '' }
  const listenFlags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
  const dataDir = path.join(folder, 'server.etcd')
  const args = ['server', `--data-dir=${dataDir}`, '--log-level=error', ...listenFlags]
  const server = spawn(executable, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const stopped = once(server, 'exit')
  let recordCount = 0
  try {
    const [line] = await Promise.race([once(server.stdout, 'data'), stopped])
    const endpoint = String(line).trim().split(' ').at(-1)
    const record = (variables) => (command) => {
      const file = path.join(folder, `${recordCount++}.order`)
      const outputs = { BUN_AOT_ORDER_OUT: file, BUN_BYTECODE_ORDER_OUT: file }
      const recordingEnv = { ...env, ...variables, ...outputs }
      const options = { env: recordingEnv, input: commandInput, timeout: 60_000 }
      execFileSync(executable, command.split(' '), options)
      return file
    }
    return [
      ...shortCommands.map(record({ ETCDCTL_ENDPOINTS: endpoint })),
      ...contextCommands(endpoint).map(record({})),
    ]
  } finally {
    server.kill('SIGTERM')
    await stopped
  }
}
