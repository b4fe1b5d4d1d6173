// This helper provokes an error on a terminal, and pastes the command of its remedy.
import { expect } from 'vitest'
import { lastLine, type RunOptions, run } from '../../../support/cli/run.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'

const real = { connection: 'real', env: { NO_COLOR: '1' } } as const
const terminal = { ...real, terminal: { columns: 500 } }

/** Runs commands with `flags`, which name the cluster. */
export function commandsFor(flags: readonly string[]) {
  const argvOf = (line: string) => [...flags, ...splitWithShell(`tsctl ${line}`)]
  return {
    /** Returns the output of a command that must succeed. */
    async ok(line: string): Promise<string> {
      const { code, stdout, stderr } = await run(argvOf(line), real)
      expect(code, stderr).toBe(0)
      return `${stdout}`.trim()
    },
    show: async (line: string): Promise<string> => (await run(argvOf(line), terminal)).stderr,
    /** Checks that the error is the same as in a pipe, and returns what a terminal shows. */
    async fail(line: string): Promise<string> {
      const piped = await run(argvOf(line), real)
      const shown = await run(argvOf(line), terminal)
      expect(piped.code).not.toBe(0)
      expect([shown.code, lastLine(shown)]).toEqual([piped.code, lastLine(piped)])
      return shown.stderr
    },
  }
}

/** Runs the command in `shown`, which must succeed, and returns its output. */
export async function paste(shown: string, options: RunOptions = {}): Promise<string> {
  const [, command = ''] = /^ {2}(tsctl .*)$/m.exec(shown) ?? []
  expect(command, shown).not.toBe('')
  const { code, stdout, stderr } = await run(splitWithShell(command), { ...terminal, ...options })
  expect(code, `${command}\n${stderr}`).toBe(0)
  return `${stdout}`
}
