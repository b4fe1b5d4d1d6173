// Tests `run -- command`: the command finds a temporary server through environment variables,
// receives forwarded signals, and determines the exit code.

import { watch } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { UsageError } from '../../../src/cli/command.js'
import { parseRunOptions } from '../../../src/cli/commands/run.js'
import { liveRun } from '../../support/cli/live-run.js'
import { lastLine, run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { programArgv } from '../../support/programs/program.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { runTsctl } from '../../support/servers/server-process.js'

const dir = suiteDir()

const env = { PATH: process.env.PATH ?? '' }
/** Returns the arguments that run a JavaScript program under `run`. */
const nodeArgs = (program: string) => ['run', '--', process.execPath, '-e', program]
const shellArgs = (script: string) => ['run', '--', 'sh', '-c', script]
const quotedPath = (name: string) => JSON.stringify(path.join(dir, name))

describe('arguments', () => {
  const options = (flags: Record<string, unknown>, args: string[], env = {}) =>
    parseRunOptions({ port: 0, ...flags }, args, { env })

  test('a command is required', () => {
    expect(() => options({}, [])).toThrow(UsageError)
    expect(() => options({}, [])).toThrow(
      'run needs a command: tsctl run [flags] -- command args...',
    )
  })

  test('server settings are accepted as flags or environment variables', () => {
    const parsed = options({ maxTxnOps: '7' }, ['x'], { ETCD_MAX_REQUEST_BYTES: '1000' })
    expect(parsed.config).toMatchObject({ maxTxnOps: 7, maxRequestBytes: 1000 })
  })

  test('warnings about slow requests are off unless a limit is given', () => {
    const limit = (flags: Record<string, unknown>) =>
      options(flags, ['x']).config.warningApplyDurationMs
    expect([limit({}), limit({ warningApplyDuration: '1s' })]).toEqual([
      ...[Number.POSITIVE_INFINITY, 1000],
    ])
  })

  test('variables meant for another server, such as the data directory and URLs, are ignored', () => {
    const parsed = options({}, ['x'], {
      ETCD_DATA_DIR: '/data',
      ETCD_LISTEN_CLIENT_URLS: 'http://h:1',
      ETCD_DISCOVERY_SRV: 'example.com',
      ETCD_PEER_AUTO_TLS: 'true',
      ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST: 'true',
    })
    expect(parsed.config).not.toHaveProperty('dataDir')
    expect(parsed.config).not.toHaveProperty('listenClientUrls')
    expect(parsed.config).not.toHaveProperty('leaseCheckpointPersist')
  })
})

describe('a cluster', () => {
  test('needs at least one member, and allows --port only for a single member', () => {
    const options = (flags: Record<string, unknown>) =>
      parseRunOptions({ port: 0, ...flags }, ['x'], { env: {} })
    expect(options({}).members).toBe(1)
    expect(options({ members: 3 }).members).toBe(3)
    expect(() => options({ members: 0 })).toThrow('run needs at least one member')
    expect(() => options({ members: 3, port: 2379 })).toThrow(
      '--port cannot be used with more than one member',
    )
  })

  test('has all its members listed in ETCDCTL_ENDPOINTS', async () => {
    const program = `
      const urls = process.env.ETCDCTL_ENDPOINTS.split(',')
      Promise.all(urls.map((url) => fetch(url + '/health'))).then((answers) => {
        process.exitCode = answers.every(({ ok }) => ok) ? 40 + answers.length : 1
      })`
    const argv = ['run', '--members', '3', '--', process.execPath, '-e', program]
    expect((await run(argv, { env })).code).toBe(43)
  })
})

describe('the child command', () => {
  test('gets variables for the temporary server, and no inherited connection variables', async () => {
    const program = `
      const { ETCDCTL_ENDPOINTS: url, ETCDCTL_USER, ETCDCTL_AUTH_JWT_TOKEN } = process.env
      const user = ETCDCTL_USER ?? ETCDCTL_AUTH_JWT_TOKEN ?? 'nobody'
      fetch(url + '/health').then((answer) => answer.json()).then(({ health }) => {
        const same = url === process.env.TSCTL_SERVER_URL
        require('fs').writeFileSync(${quotedPath('found')}, [health, same, user].join(' '))
      })`
    const outer = {
      ...env,
      ETCDCTL_USER: 'root:x',
      ETCDCTL_AUTH_JWT_TOKEN: 'a.b.c',
      ETCDCTL_CACERT: '/no/such/file',
    }
    expect((await run(nodeArgs(program), { env: outer })).code).toBe(0)
    expect(await readFile(path.join(dir, 'found'), 'utf8')).toBe('true true nobody')
  })

  test('gets its arguments unchanged, including flags', async () => {
    const script = `IFS='|'; printf %s "$*" >${quotedPath('argv')}`
    const argv = [...shellArgs(script), 'sh', '--port', 'a b', '-w', 'json']
    expect((await run(argv, { env })).code).toBe(0)
    expect(await readFile(path.join(dir, 'argv'), 'utf8')).toBe('--port|a b|-w|json')
  })

  test.each([
    ['its code', 'exit 7', 7],
    ['success', 'true', 0],
    ['128 plus the number of the signal that killed it', 'kill -KILL $$', 137],
  ])('exits, and run exits with %s', async (_what, script, code) => {
    const { code: ours, stderr } = await run(shellArgs(script), { env })
    expect(ours).toBe(code)
    expect(stderr).toBe('')
  })

  test('is reported with exit code 127 if it does not exist', async () => {
    const outcome = await run(['run', '--', 'no-such-command'], { env })
    expect(outcome.code).toBe(127)
    expect(lastLine(outcome)).toBe(
      'Error: cannot run no-such-command: exec: "no-such-command": executable file not found in $PATH',
    )
  })

  test('is reported with exit code 126 if it is not executable', async () => {
    const file = path.join(dir, 'plain.txt')
    await writeFile(file, 'no program')
    const outcome = await run(['run', '--', file], { env })
    expect(outcome.code).toBe(126)
    expect(lastLine(outcome)).toContain('permission denied')
  })

  test('receives forwarded signals and may take time to exit', async () => {
    const program = `
      process.on('SIGTERM', () => setTimeout(() => process.exit(9), 20))
      require('fs').writeFileSync(${quotedPath('ready')}, '')
      setInterval(() => {}, 1000)`
    const ready = waitForFile('ready')
    const live = liveRun(nodeArgs(program), env)
    await ready
    live.interrupt('SIGTERM')
    expect(await live.code).toBe(9)
  })
})

test('a port in use is reported before the command runs', async () => {
  await using other = await startEmbedded({ storage: 'memory' })
  const outcome = await run(['run', `--port=${other.port}`, '--', 'no-such-command'], { env })
  expect(outcome.code).toBe(1)
  expect(lastLine(outcome)).toContain('EADDRINUSE')
})

test('as a real process, run passes through the output and exit code of the command', async () => {
  const script = '"$@" put k v && "$@" get k && exit 3'
  const argv = ['run', '--', 'sh', '-c', script, 'sh', ...programArgv()]
  expect(await runTsctl(argv, { env })).toEqual({ code: 3, stdout: 'OK\nk\nv\n', stderr: '' })
})

/** Resolves when a file with this name is created in the test directory. */
function waitForFile(name: string): Promise<void> {
  return new Promise((resolve) => {
    const watcher = watch(dir, (_event, file) => {
      if (file !== name) return
      watcher.close()
      resolve()
    })
  })
}
