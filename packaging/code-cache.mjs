// Writes V8's code caches for the chunks of the CLI. V8 compiles a function at its first call, so
// a cache is taken after typical commands have run against a temporary server.
import { once } from 'node:events'
import fs from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough, Readable } from 'node:stream'

const { cacheFolder, createChunkLoader } = createRequire(import.meta.url)('../bin/chunk-loader.js')

const fastPathCommands = ['put k v', 'get k', 'del other', 'member list']

const shortCommands = [
  ...fastPathCommands,
  'version',
  'get k --prefix',
  'get k -w json',
  'get k -w fields',
  'lease grant 60',
  'lease list',
  'user list',
  'endpoint health',
]

const longerCommands = ['watch k --rev=1 --count=1', 'txn', 'ls', 'member list -w table']

/**
 * Writes a cache for each chunk in `folder` that a typical command or the server loads. A start
 * reads every cache whole, so a chunk's cache is taken as soon as the shortest commands that need
 * it ran.
 */
export async function writeCodeCaches(folder) {
  fs.mkdirSync(cacheFolder(folder))
  const client = createRecorder(folder)
  // V8 shares compiled code between scripts with the same name, so the server uses another path.
  const server = createRecorder(`${folder}/.`)
  const { endpoint, stop } = await startServer(server.load('./main.cjs'))
  const argsOf = (line) => [...line.split(' '), `--endpoints=${endpoint}`]
  try {
    const [fastPath, cli] = [client.load('./fast-path.cjs'), client.load('./main.cjs')]
    for (const line of fastPathCommands) await runFastPath(fastPath, argsOf(line))
    for (const line of shortCommands) await runCli(cli, argsOf(line))
    client.writeMissingCaches()
    for (const line of longerCommands) await runCli(cli, argsOf(line))
    await openTerminalUi(cli, argsOf('browse'))
    client.writeMissingCaches()
    server.writeMissingCaches()
  } finally {
    await stop()
  }
}

/** Returns a chunk loader that can write the caches of the chunks that it has loaded. */
function createRecorder(folder) {
  const scripts = new Map()
  return {
    load: createChunkLoader(folder, (name, script) => scripts.set(name, script)),
    writeMissingCaches() {
      for (const [name, script] of scripts) {
        const file = path.join(cacheFolder(folder), name)
        if (!fs.existsSync(file)) fs.writeFileSync(file, script.createCachedData())
      }
    },
  }
}

/** Opens `browse`, and quits when it has drawn the history of the first key. */
async function openTerminalUi(cli, args) {
  const terminal = () => Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true })
  const [stdin, stdout, stderr] = [terminal(), terminal(), terminal()]
  stderr.on('data', (text) => text.includes('History') && stdin.write('q'))
  await runCli(cli, args, { stdin, stdout, stderr })
}

async function runFastPath({ tryFastPath }, args) {
  const { isComplete } = await tryFastPath(args, {
    env: {},
    hasContexts: () => false,
    isInteractive: () => false,
    openStdout: () => new PassThrough(),
    // On a busy machine, a real timer would make the command fall back to the full CLI.
    clock: { wall: Date.now, now: () => performance.now(), after: () => ({ cancel() {} }) },
  })
  if (!isComplete) throw new Error(`the fast path did not complete ${args.join(' ')}`)
}

async function runCli({ main, processIo }, args, overrides = {}) {
  const stderr = new PassThrough()
  const code = await main(args, {
    ...processIo(),
    stdin: Readable.from([Buffer.from('\n\n\n')]),
    stdout: new PassThrough(),
    stderr,
    env: { ETCDCTL_COMMAND_TIMEOUT: '60s' },
    leavesConnections: false,
    isOneOutput: false,
    ...overrides,
  })
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${stderr.read()}`)
}

async function startServer(cli) {
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'tsctl-build-'))
  const stdout = new PassThrough({ encoding: 'utf8' })
  let interrupt = () => undefined
  const onInterrupt = (callback) => {
    interrupt = callback
    return () => undefined
  }
  const args = [
    'server',
    `--data-dir=${path.join(folder, 'data')}`,
    '--listen-client-urls=http://127.0.0.1:0',
    '--listen-peer-urls=http://127.0.0.1:0',
    '--log-level=warn',
  ]
  const running = runCli(cli, args, { stdout, onInterrupt, env: {} })
  const [readyLine] = await Promise.race([once(stdout, 'data'), running])
  async function stop() {
    interrupt('SIGINT')
    await running
    fs.rmSync(folder, { recursive: true })
  }
  return { endpoint: readyLine.trim().split(' ').at(-1), stop }
}
