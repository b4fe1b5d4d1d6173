// browse [key|prefix]: keys, their values and their past on one screen of the terminal, to look at,
// to change and to put back. Every change is shown before it is made, and can be undone.

import { pause } from '../../connection/retry.js'
import {
  bytes,
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../framework/context.js'
import { fromHelp, sourceWord } from '../framework/sources.js'
import { type From, openDesks } from './ui/desk.js'

export const browseCommand = defineCommand({
  words: (command) =>
    command
      .argument('[key|prefix]')
      .option('--from <source>', fromHelp, (text): From => ({ word: sourceWord(text), text })),
  options(flags, args) {
    const [path = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('browse takes one key or prefix')
    return { ...flags, path }
  },
  async run(ctx, { from, path }) {
    if (!ctx.isWatched) {
      const problem = 'browse needs a terminal; in scripts use ls, get and find'
      throw new CommandError(problem, { exitCode: 1 })
    }
    ctx.catchInterrupts()
    // What is said meanwhile, as how to undo a change, is there when the screen is gone.
    const said = new Set<string>()
    const quiet: CommandContext = Object.create(ctx, {
      warn: { value: (text: string): void => void said.add(text) },
    })
    const desks = await openDesks(quiet, { from, path, canWrite: from === undefined })
    try {
      const { runScreen } = await import('../ui/terminal/screen.js')
      const { stderr, stdin, clock, signal } = ctx
      const paint = await ctx.loadPaint()
      await runScreen({
        ...{ desks, clock, signal, paint, keyboard: stdin },
        write: (text) => stderr.write(text),
        size: () => ({ columns: stderr.columns || 80, rows: stderr.rows || 24 }),
        onResize(callback) {
          stderr.on('resize', callback)
          return () => stderr.off('resize', callback)
        },
        onLending(lend) {
          ctx.lendTerminal = lend
        },
        suspend: () => stopped(clock),
        async edit({ key, value }, use) {
          const text = { key: bytes(key), value: Buffer.from(value), isDecoded: true }
          const { editValue } = await import('./edit.js')
          return editValue(ctx, text, (edited) => use(edited.toString()))
        },
      })
    } finally {
      await desks.close()
      for (const text of said) ctx.warn(text)
    }
  },
})

/** Longer than it takes a process to stop. */
const stoppingMs = 100

/**
 * Stops all that runs in front of the terminal, as Ctrl-Z does when the terminal sees it. Where no
 * shell could continue it, as in `ssh -t HOST tsctl browse`, the system stops nothing.
 */
async function stopped(clock: CommandContext['clock']): Promise<void> {
  process.kill(0, 'SIGTSTP')
  await pause({ clock }, stoppingMs)
}
