// Runs the full CLI in the single executable. The process differs from that on Node in these ways:
//
//   - process.stdout is not used: own-output-bun.ts has its place.
//   - Nor is process.stdin, unless somebody types: to open it takes as long as a short command.
//   - Nothing has to be done for nohup: an ignored hang-up stays ignored.
//   - A new title does not take the arguments out of the list of processes.
import fs from 'node:fs'
import { DescriptorOutput } from '../platform/descriptor-output.js'
import { isTerminal, ownOutput } from '../platform/own-output-bun.js'
import { rethrowWithPath } from '../platform/system-error.js'
import type { Io } from './framework/command-run.js'
import { isEtcd } from './framework/program.js'
import { endProcess, isStdinDirectory, main, processArgs, processIo } from './main.js'

declare const Bun: {
  readonly unsafe: { setJITPolicy(scale: number): void }
  readonly stdin: { stream(): ReadableStream<Uint8Array> }
}

/** A command that is not over by then is one that gains by compiled code. */
const jitDelayMs = 100

/** Runs the command line of this process with the full CLI, and exits. */
export async function start(fastPathResult?: Io['fastPathResult']): Promise<void> {
  // The build says that nothing is to be compiled further than it is.
  setTimeout(() => Bun.unsafe.setJITPolicy(1), jitDelayMs).unref()
  // Under the name of etcd, by a link, it is what etcd is.
  const command = isEtcd(process.argv0) ? ['server'] : []
  const args = processArgs(hideArguments)
  if (args.some(maySpawnChild)) reserveShellDescriptors()
  endProcess(await main([...command, ...args], executableIo(fastPathResult)))
}

/** Words of commands that may run another one. A regular expression takes longer to begin with. */
const spawningArgs: ReadonlySet<string> = new Set([
  'lock',
  'run',
  'server',
  'env',
  'edit',
  '--',
  '--while',
  '-i',
  '--interactive',
])

const maySpawnChild = (arg: string): boolean => spawningArgs.has(arg.split('=', 1)[0] ?? '')

/**
 * A child gets what a shell has opened as 3 to 9: see child.ts. Our own files and sockets must not
 * be taken for that. Directories never are.
 */
function reserveShellDescriptors(): void {
  if (process.platform === 'win32') return
  while (fs.openSync('/', 'r') < shellDescriptorMax);
}

/** In `9>file` not every shell takes a number of two digits. */
const shellDescriptorMax = 9

function executableIo(fastPathResult: Io['fastPathResult']): Io {
  const input = () => (isTerminal(0) || isStdinDirectory() ? undefined : stdinChunks())
  const overrides = {
    input: { value: input },
    stdout: { value: ownOutput() },
    stayAwake: { value: stayAwake },
  }
  const io = Object.defineProperties(processIo(fastPathResult), overrides)
  if (isTerminal(2)) return io
  // Nothing that is said there may be lost when the process ends.
  const atOnceBytesMax = Number.POSITIVE_INFINITY
  const stderr = new DescriptorOutput(2, { isTTY: false, immediateBytesMax: atOnceBytesMax })
  return Object.defineProperties(io, { stderr: { value: stderr } })
}

async function* stdinChunks(): AsyncGenerator<Uint8Array> {
  try {
    // An iterator of the stream itself takes longer.
    const reader = Bun.stdin.stream().getReader()
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
    reader.releaseLock() // for a prompt, which then finds nothing more to read
  } catch (error) {
    rethrowWithPath('/dev/stdin')(error)
  }
}

function stayAwake(): () => void {
  const timer = setInterval(() => undefined, 2 ** 30)
  return () => clearInterval(timer)
}

/** Writes `title` over the arguments, where Linux reads them for the list of processes. */
function hideArguments(title: string): void {
  if (process.platform !== 'linux') return
  const fields = fs
    .readFileSync('/proc/self/stat', 'latin1')
    .replace(/^.*\) /s, '')
    .split(' ')
  const [start = 0, end = 0] = fields.slice(argStartField, argStartField + 2).map(Number)
  const memory = fs.openSync('/proc/self/mem', 'r+')
  const text = Buffer.alloc(end - start)
  text.write(title)
  fs.writeSync(memory, text, 0, text.length, start)
  fs.closeSync(memory)
}

/** Of /proc/PID/stat, counted from the state: arg_start, and behind it arg_end. */
const argStartField = 45
