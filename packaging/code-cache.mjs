// This script writes V8's code caches for the chunks of the CLI. V8 compiles a function at its
// first call, so a cache is taken after typical commands have run against a temporary server.
//
//   node packaging/code-cache.mjs FOLDER
//
// V8 accepts a cache only with the flags that it was made with, so this process must keep the
// default flags. The server changes none here, because `runCli` does not provide `setV8Flag`.
import { once } from 'node:events'
import fs from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import {
  commandInput,
  contextCommands,
  fastPathCommands,
  shortCommands,
} from './typical-commands.mjs'

const { cacheFolder, createChunkLoader } = createRequire(import.meta.url)('../bin/chunk-loader.js')

/** A busy machine must not fail the build. */
const timeoutEnv = { ETCDCTL_COMMAND_TIMEOUT: '60s' }

const longerCommands = [
  ...['ls', 'du', 'find k', 'history k', 'status', 'export k', 'help get'],
  ...['jsonl', 'csv', 'markdown', 'yaml'].map((format) => `get k -w ${format}`),
]

/**
 * Writes a cache for each chunk in `folder` that a typical command or the server loads. A start
 * reads every cache whole, so a chunk's cache is taken as soon as the shortest commands that need
 * it ran.
 */
async function writeCodeCaches(folder) {
  fs.mkdirSync(cacheFolder(folder))
  const client = createRecorder(folder)
  // V8 shares compiled code between scripts with the same name, so the server uses another label.
  const server = createRecorder(folder, './tsctl/dist/cli')
  const home = fs.mkdtempSync(path.join(tmpdir(), 'tsctl-build-'))
  const { endpoint, stop } = await startServer(server.load('./main.cjs'), home)
  const argsOf = (line) => [...line.split(' '), `--endpoints=${endpoint}`]
  try {
    const [fastPath, cli] = [client.load('./fast-path.cjs'), client.load('./main.cjs')]
    for (const line of fastPathCommands) await runFastPath(fastPath, argsOf(line))
    for (const line of shortCommands) await runCli(cli, argsOf(line))
    for (const line of contextCommands(endpoint))
      await runCli(cli, line.split(' '), { env: { ...timeoutEnv, HOME: home } })
    await runFastPath(fastPath, ['get', 'k'], { HOME: home })
    client.writeMissingCaches()
    for (const line of longerCommands) await runCli(cli, argsOf(line))
    await openTerminalUi(cli, argsOf('browse'))
    client.writeMissingCaches()
    server.writeMissingCaches()
  } finally {
    await stop()
    fs.rmSync(home, { recursive: true })
  }
}

/** Returns a chunk loader that can write the caches of the chunks that it has loaded. */
function createRecorder(folder, label) {
  const scripts = new Map()
  return {
    load: createChunkLoader(folder, {
      label,
      onChunk: (name, { script }) => scripts.set(name, script),
    }),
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

async function runFastPath({ tryFastPath }, args, env = {}) {
  const { isComplete } = await tryFastPath(args, {
    env,
    program: 'tsctl',
    isInteractive: () => false,
    openStdout: () => new PassThrough(),
    // On a busy machine, a real timer would make the command fall back to the full CLI.
    clock: { wall: Date.now, now: () => performance.now(), after: () => ({ cancel() {} }) },
  })
  if (!isComplete) throw new Error(`the fast path did not complete ${args.join(' ')}`)
}

async function runCli({ main, processArgs, processIo }, args, overrides = {}) {
  // The entry point calls this function for every command.
  processArgs()
  const stderr = new PassThrough()
  const code = await main(args, {
    ...processIo(),
    stdin: Readable.from([Buffer.from(commandInput)]),
    stdout: new PassThrough().resume(),
    stderr,
    env: timeoutEnv,
    leavesConnections: false,
    isOneOutput: false,
    ...overrides,
  })
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${stderr.read()}`)
}

async function startServer(cli, folder) {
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
  }
  return { endpoint: readyLine.trim().split(' ').at(-1), stop }
}

await writeCodeCaches(process.argv[2])
// The commands may have left a connection attempt behind.
process.exit(0)
