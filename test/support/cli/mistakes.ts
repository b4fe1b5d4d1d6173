// This runner tests tables of mistakes. A wrong line must be refused with advice before it changes
// anything, and its remedy and the nearest correct lines must work.
import { readdirSync } from 'node:fs'
import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import type { EmbeddedServer } from '../servers/embedded.js'
import { readStoredState } from '../servers/stored-state.js'
import type { Tsctl, TsctlOptions, TsctlResult } from './tsctl.js'
import type { ContextsFixture } from './with-contexts.js'

/** A command line, alone or with its input and environment. */
export type Line = string | [line: string, options: TsctlOptions]

/** `advice` is a part of standard error, and `output` a part of what the remedy prints. */
export type Mistake = [wrong: Line, code: number, advice: string, remedy?: Line, output?: string]

export const toCall = (line: Line): [string, TsctlOptions] =>
  typeof line === 'string' ? [line, {}] : line

interface MistakeRunnerDeps {
  readonly tsctl: Tsctl
  /** Returns the server and the contexts, with their folder, that a refusal must not change. */
  scene(): { server: EmbeddedServer; contexts: ContextsFixture }
  /** A text in the wrong lines that stands for a password, which no refusal may repeat. */
  readonly secret?: string
  /** Makes further checks of each line that is about to be refused. */
  beforeRefusal?(line: string, options: TsctlOptions): Promise<void>
}

interface TableOptions {
  /** The options of every wrong line. */
  readonly wrong?: TsctlOptions
  /** The options of every remedy. */
  readonly remedy?: TsctlOptions
  /** Allows a wrong line to print its result before it fails, as it may under --strict. */
  readonly mayPrint?: boolean
}

export function createMistakeRunner({ tsctl, scene, secret, beforeRefusal }: MistakeRunnerDeps) {
  function readState() {
    const { server, contexts } = scene()
    const files = readdirSync(contexts.folder, { recursive: true }).sort()
    return [readStoredState(server), contexts.text(), files]
  }

  /** Runs a line that must change nothing. */
  async function runRefused(line: string, options: TsctlOptions = {}): Promise<TsctlResult> {
    const before = readState()
    await beforeRefusal?.(line, options)
    const result = await tsctl(line, options)
    expect(readState(), result.stderr).toEqual(before)
    if (secret !== undefined) expect(result.stderr).not.toContain(secret)
    return result
  }

  /** Declares one test for each mistake. Its advice and output may contain placeholders. */
  function testMistakes(mistakes: readonly Mistake[], table: TableOptions = {}): void {
    test.for(mistakes)('%j exits with %i', async ([wrong, code, advice, remedy, output = '']) => {
      const refusal = await runRefused(...withOptions(wrong, table.wrong))
      expect([refusal.code, stripVTControlCharacters(refusal.stderr)]).toEqual([
        code,
        expect.stringContaining(tsctl.fill(advice)),
      ])
      if (!table.mayPrint) expect(refusal.stdout).toBe('')
      if (remedy === undefined) return
      expect(await tsctl.ok(...withOptions(remedy, table.remedy))).toContain(tsctl.fill(output))
    })
  }

  /** Declares one test for each line, which resembles a mistake but must succeed. */
  function testCorrectLines(lines: readonly Line[], options?: TsctlOptions): void {
    test.for(lines)('%j is correct', async (line) => {
      await tsctl.ok(...withOptions(line, options))
    })
  }

  return { readState, runRefused, testMistakes, testCorrectLines }
}

function withOptions(line: Line, shared: TsctlOptions = {}): [string, TsctlOptions] {
  const [text, own] = toCall(line)
  return [text, { ...shared, ...own, env: { ...shared.env, ...own.env } }]
}
