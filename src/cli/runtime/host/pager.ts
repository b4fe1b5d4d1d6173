// This module sends long terminal output through a pager, as git does: $PAGER, or `less` with
// LESS=FRX, which exits if the output fits on one screen. The pager starts at the first byte of
// output, so earlier prompts and errors appear before it. While the pager runs, messages for
// standard error are held back until it exits.
import type { ChildProcess } from 'node:child_process'
import { Writable } from 'node:stream'
import { isDumbTerminal } from '../../../platform/process/environment.js'
import { spawn } from '../../../platform/process/spawn.js'
import type { OutputStream } from '../../../platform/streams/descriptor-output.js'
import type { Environment } from '../../command.js'
import type { Io, OutputState } from '../streams/io.js'
import { createOutputWriter, type OutputWriter } from '../streams/output-writer.js'

/** Returns the pager command, or undefined if output should go directly to the terminal. */
export function pagerCommand(env: Environment): string | undefined {
  const { PAGER } = env
  if (isDumbTerminal(env) || PAGER === '' || PAGER === 'cat') return undefined
  return PAGER ?? (process.platform === 'win32' ? undefined : 'less')
}

/** Redirects `output` to the pager, if one is configured. */
export function startPager(io: Io, output: OutputState): void {
  const command = pagerCommand(io.env)
  if (command !== undefined) redirectToPager(command, io, output)
}

function redirectToPager(command: string, io: Io, output: OutputState): void {
  const heldWrites: (() => void)[] = []
  let child: ChildProcess | undefined
  let closed: Promise<void> | undefined

  /** Starts the pager and returns its input, or standard output if it cannot be started. */
  async function open(): Promise<OutputStream> {
    const env = { LESS: 'FRX', LV: '-c', ...io.env }
    // On Windows, only the shell finds `more`, which is more.com, or a batch file.
    const needsShell = process.platform === 'win32' || /[^\w./+-]/.test(command)
    const pager = spawn(command, [], {
      env,
      shell: needsShell,
      stdio: ['pipe', 'inherit', 'inherit'],
    })
    const hasSpawned = await new Promise<boolean>((resolve) => {
      pager.on('spawn', () => resolve(true))
      pager.on('error', () => resolve(false))
    })
    if (!hasSpawned || pager.stdin === null) return io.stdout
    child = pager
    // Ctrl-C reaches both the pager and this process. This process responds only by closing the
    // pipe to the pager, which stops the command. The process stays alive until the user closes the
    // pager.
    const stopCatching = io.onInterrupt(closePipe)
    closed = new Promise((resolve) => pager.on('close', resolve)).then(() => {
      stopCatching()
      closePipe()
    })
    pager.stdin.on('error', closePipe)
    return pager.stdin
  }

  let pagerInput: Promise<OutputStream> | undefined
  const pipe = new Writable({
    write(data: Buffer, _encoding, done) {
      pagerInput ??= open()
      pagerInput.then((stream) => stream.write(data, done)).catch(done)
    },
  })
  const closePipe = (): void => {
    pipe.destroy(Object.assign(new Error('the pager has exited'), { code: 'EPIPE' }))
  }

  const writer = createOutputWriter(pipe, { beforeWrite: () => output.beforeWrite?.('stdout') })
  const pagedWriter: OutputWriter = {
    ...writer,
    async flush() {
      await writer.flush()
      child?.stdin?.end()
      await closed
      child = undefined
      for (const write of heldWrites.splice(0)) write()
    },
  }
  output.writer = pagedWriter
  output.isPaged = true
  const holdBack =
    <T>(write: (message: T) => void) =>
    (message: T): void => {
      if (child === undefined) write(message)
      else heldWrites.push(() => write(message))
    }
  output.writeStderr = holdBack(output.writeStderr)
  output.notify = holdBack(output.notify)
}
