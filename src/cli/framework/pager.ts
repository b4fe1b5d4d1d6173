// pager.ts: long output on a terminal goes through the user's pager, as git has it: $PAGER, or less
// with LESS=FRX, which ends by itself when all fits on the screen. It starts with the first byte of
// output, so that questions and errors before that stand in front of it. What is to be said on
// standard error meanwhile waits until the pager is closed.
import { type ChildProcess, spawn } from 'node:child_process'
import { Writable } from 'node:stream'
import type { OutputStream } from '../../platform/descriptor-output.js'
import type { Environment } from './context.js'
import { type Printing, printingTo } from './printing.js'
import type { Io, Writing } from './run.js'

/** Undefined: the output goes to the terminal as it is. */
export function pagerCommand({ PAGER, TERM = 'dumb' }: Environment): string | undefined {
  if (TERM === 'dumb' || PAGER === '' || PAGER === 'cat') return undefined
  return PAGER ?? (process.platform === 'win32' ? undefined : 'less')
}

/** From now on everything is written to the pager, if there is one. */
export function startPager(io: Io, writing: Writing): void {
  const command = pagerCommand(io.env)
  if (command !== undefined) pageWith(command, io, writing)
}

function pageWith(command: string, io: Io, writing: Writing): void {
  const { warn } = writing
  const held: string[] = []
  let child: ChildProcess | undefined
  let closed: Promise<void> | undefined

  /** Where output goes: the pager, or the terminal if there is no such program. */
  async function open(): Promise<OutputStream> {
    const env = { LESS: 'FRX', LV: '-c', ...io.env }
    const isLine = /[^\w./+-]/.test(command)
    const started = spawn(command, { env, shell: isLine, stdio: ['pipe', 'inherit', 'inherit'] })
    const isThere = await new Promise<boolean>((resolve) => {
      started.on('spawn', () => resolve(true))
      started.on('error', () => resolve(false))
    })
    if (!isThere) return io.stdout
    child = started
    // Ctrl-C reaches the pager, too, and ends only what feeds it.
    const stopCatching = io.onInterrupt(leave)
    closed = new Promise((resolve) => started.on('close', () => resolve()))
    closed.then(stopCatching)
    closed.then(leave)
    started.stdin.on('error', leave)
    return started.stdin
  }

  let opened: Promise<OutputStream> | undefined
  const pipe = new Writable({
    write(data: Buffer, _encoding, done) {
      opened ??= open()
      opened.then((stream) => stream.write(data, done))
    },
  })
  const leave = (): void => {
    pipe.destroy(Object.assign(new Error('the pager was left'), { code: 'EPIPE' }))
  }

  const printing = printingTo(pipe)
  const paged: Printing = {
    ...printing,
    async flush() {
      await printing.flush()
      child?.stdin?.end()
      await closed
      child = undefined
      for (const text of held.splice(0)) warn(text)
    },
  }
  writing.printing = paged
  writing.isPaged = true
  writing.warn = (text) => (child === undefined ? warn(text) : void held.push(text))
}
