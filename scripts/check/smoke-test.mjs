// This script runs tsctl through what differs between operating systems: files, locks, TLS and
// child processes. It needs only Node and npm, so it also runs where the test suite does not.
//
//   node scripts/check/smoke-test.mjs        tests the build of this checkout
//   node scripts/check/smoke-test.mjs FILE   tests an executable, or the bin/tsctl.js of a package
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import os from 'node:os'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { root } from '../../packaging/options.mjs'
import { isolatedEnvironment } from '../../test/support/runner/isolated-environment.mjs'

const program = path.resolve(process.argv[2] ?? path.join(root, 'bin/tsctl.js'))
const [command, ...programArgs] = program.endsWith('.js') ? [process.execPath, program] : [program]
const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'tsctl smoke '))
const children = new Set()
let endpoint = 'http://127.0.0.1:0'

/** Starts tsctl and collects its standard output and standard error together. */
function start(...args) {
  const child = spawn(command, [...programArgs, ...args], {
    cwd: directory,
    env: { ...isolatedEnvironment({ home: directory }), ETCDCTL_ENDPOINTS: endpoint },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const ended = once(child, 'close').then(([code]) => ({ code, output }))
  const running = {
    ended,
    output: () => output,
    waitFor: (pattern) =>
      until(
        () => pattern.exec(output),
        () => `no ${pattern} in: ${output}`,
      ),
    kill() {
      child.kill('SIGKILL')
      return ended
    },
  }
  children.add(running)
  return running
}

/** Returns the first truthy result of `poll`, or fails with `describe()` after a minute. */
async function until(poll, describe) {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await setTimeout(50)) {
    const result = await poll()
    if (result) return result
  }
  assert.fail(describe())
}

async function expectExit(expectedCode, pattern, ...args) {
  const { code, output } = await start(...args).ended
  assert.equal(code, expectedCode, `tsctl ${args.join(' ')} exited with ${code}: ${output}`)
  assert.match(output, pattern)
}

const expectOutput = (pattern, ...args) => expectExit(0, pattern, ...args)

const serverArgs = (dataDir) => [
  'server',
  `--data-dir=${dataDir}`,
  '--listen-client-urls=http://127.0.0.1:0',
  '--listen-peer-urls=http://127.0.0.1:0',
  '--log-level=warn',
]

async function startServer(dataDir, ...flags) {
  const server = start(...serverArgs(dataDir), ...flags)
  endpoint = (await server.waitFor(/serving clients on (\S+)\n/))[1]
  return server
}

const printPidAndWait = 'console.log("pid %d.", process.pid); setTimeout(() => {}, 90_000)'

let server
/** The steps run in order. One that cannot run returns the reason, which fails a workflow. */
const steps = {
  async 'server, put and get'() {
    server = await startServer('data')
    await expectOutput(/^OK\n$/, 'put', 'app/name', 'a "b" & c')
    await expectOutput(/^app\/name\na "b" & c\n$/, 'get', 'app/name')
  },
  async watch() {
    const watch = start('watch', 'event', '--rev=1')
    await expectOutput(/OK/, 'put', 'event', 'one')
    await watch.waitFor(/^PUT\nevent\none\n$/)
    await watch.kill()
  },
  async 'a directory that is in use is refused'() {
    await expectExit(1, /in use by process \d+/, ...serverArgs('data'))
    await expectExit(1, /in use by process \d+/, 'defrag', '--data-dir=data')
  },
  async 'defrag, kill, defrag --data-dir and restart'() {
    await expectOutput(/Finished defragmenting/, 'defrag')
    await expectOutput(/OK/, 'put', 'last', 'kept')
    assert.doesNotMatch(server.output(), /accessible to other users|error/)
    await server.kill()
    // After a reboot, another process can have the ID in the lock file.
    const lockFile = path.join(directory, 'data/member/tsctl.lock')
    fs.writeFileSync(lockFile, fs.readFileSync(lockFile, 'utf8').replace(/^\d+/, process.pid))
    await expectOutput(/^$/, 'defrag', '--data-dir=data')
    server = await startServer('data')
    await expectOutput(/kept/, 'get', 'last')
  },
  async 'snapshot save and restore'() {
    await expectOutput(/Snapshot saved/, 'snapshot', 'save', 'one.db')
    await expectOutput(/Snapshot saved/, 'snapshot', 'save', 'one.db')
    await expectOutput(/^/, 'snapshot', 'restore', 'one.db', '--data-dir=restored')
    await server.kill()
    server = await startServer('restored')
    await expectOutput(/kept/, 'get', 'last')
  },
  async 'backup follow'() {
    const agent = start('backup', 'follow', 'backup')
    await agent.waitFor(/snapshot/)
    await expectOutput(/OK/, 'put', 'later', 'followed')
    const read = () => start('get', 'later', '--snapshot=backup').ended
    await until(async () => (await read()).output.includes('followed'), agent.output)
    await agent.kill()
  },
  async 'export --to-dir and import'() {
    for (const name of ['con', 'A', 'a', 'dot.'])
      await expectOutput(/OK/, 'put', `dir/${name}`, name)
    await expectOutput(/^4 keys/, 'export', 'dir', '--to-dir=keys')
    await expectOutput(/^4 written/, 'import', 'keys', '--to-prefix=copy')
    await expectOutput(/^A\na\ncon\ndot\.\n$/, 'get', 'copy/', '--prefix', '--print-value-only')
  },
  async 'run, env and lock start npm'() {
    for (const command of ['run', 'env app', 'lock name']) {
      await expectOutput(/^\d+\.\d+\.\d+\s*$/m, ...command.split(' '), '--', 'npm', '--version')
    }
  },
  'a lost lock ends the command': () => loseLock('-e', printPidAndWait),
  async 'a lost lock ends the child of the command'() {
    const usage = () => spawnSync('taskkill', ['/?'], { encoding: 'utf8' }).stdout
    if (process.platform === 'win32' && !/\/t/i.test(usage())) return 'taskkill has no /T here'
    const startChild = `require('child_process').spawnSync(process.execPath,
      ['-e', process.argv[1]], { stdio: 'inherit', detached: true })`
    return loseLock('-e', startChild, printPidAndWait)
  },
  async 'the web UI serves its page'() {
    const ui = start('ui', '--no-open')
    const [url] = await ui.waitFor(/http:\/\/127\.0\.0\.1:\d+\/\S*(?=\s)/)
    // `fetch` cannot connect under Wine.
    const [response] = await once(http.get(url, { agent: false }), 'response')
    assert.match((await response.toArray()).join(''), /<script/)
    await ui.kill()
  },
  async 'TLS and a password'() {
    const fixture = (name) => path.join(root, 'fixtures/tls', name)
    const certificate = [
      `--cert-file=${fixture('server.crt')}`,
      `--key-file=${fixture('server.key')}`,
    ]
    await startServer(
      'secure',
      '--listen-client-urls=https://127.0.0.1:0',
      '--bcrypt-cost=4',
      ...certificate,
    )
    const trust = `--cacert=${fixture('ca.crt')}`
    await expectOutput(/OK/, 'put', 'key', 'private', trust)
    await expectExit(1, /certificate/, 'get', 'key')
    await expectOutput(/created/, 'user', 'add', 'root:secret', trust)
    await expectOutput(/Enabled/, 'auth', 'enable', trust)
    await expectOutput(/private/, 'get', 'key', '--user=root:secret', trust)
  },
}

/** Runs Node under a lock, revokes the lease, and waits until the process that printed ends. */
async function loseLock(...nodeArgs) {
  const lock = start('lock', 'lost', '--ttl=2', '--', process.execPath, ...nodeArgs)
  const pid = Number((await lock.waitFor(/pid (\d+)\./))[1])
  const [, lease] = /^lost\/(\w+)/.exec((await start('get', 'lost/', '--prefix').ended).output)
  await expectOutput(/revoked/, 'lease', 'revoke', lease)
  await lock.waitFor(/session expired/)
  await until(
    () => !isRunning(pid),
    () => `process ${pid} is still running`,
  )
}

function isRunning(pid) {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

try {
  console.log(`${program}, tested by Node ${process.version} on ${process.platform}`)
  for (const [name, step] of Object.entries(steps)) {
    const skipReason = await step()
    if (skipReason !== undefined && process.env.GITHUB_ACTIONS)
      assert.fail(`${name}: ${skipReason}`)
    console.log(skipReason === undefined ? `ok: ${name}` : `skipped: ${name} (${skipReason})`)
  }
} finally {
  await Promise.all([...children].map((child) => child.kill()))
  fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
}
