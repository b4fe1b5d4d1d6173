// This module loads the recorded transcripts of a real etcdctl and the expected outcome of each
// case. fixtures/golden/etcdctl-3.4/README.md describes the format.
import { readdirSync, readFileSync } from 'node:fs'

/** A command that prepares a case or runs concurrently with it. */
export interface Command {
  argv: readonly string[]
  stdin?: string
  stdin_repeat?: { text: string; count: number }
  capture?: Readonly<Record<string, string>>
}

export type Step =
  | { sleep_ms: number }
  | { await_stdout: string }
  | { await_stdout: string; timeout: number }
  | { capture_stdout: Readonly<Record<string, string>> }
  | { send_stdin: string }
  | { close_stdin: true }
  | { signal: 'SIGINT' | 'SIGTERM' }
  | Command

export interface GoldenCase {
  /** The name of the group, such as `put`. */
  file: string
  name: string
  format: string
  server: string
  env: Readonly<Record<string, string>>
  setup: readonly (readonly string[] | Command)[]
  argv: readonly string[]
  argv_b64?: readonly string[]
  values?: Readonly<Record<string, string>>
  stdin: string | null
  stdin_repeat?: { text: string; count: number }
  steps?: readonly Step[]
  tty?: boolean
  /** True if the case only sets up state and has no expectations. */
  state_only?: boolean
  stdout_b64?: string
  stderr_text?: string
  exit?: number
  usage_omitted?: boolean
  capture?: Readonly<Record<string, string>>
  volatile: readonly string[]
}

/** The actual or expected result of a run. */
export interface Outcome {
  exit: number
  stdout: Buffer
  stderr: string
}

const folder = new URL('../../../fixtures/golden/etcdctl-3.4/', import.meta.url)

export const groups: readonly string[] = readdirSync(folder)
  .filter((file) => file.endsWith('.json'))
  .map((file) => file.replace(/\.json$/, ''))

export function casesOf(group: string): readonly GoldenCase[] {
  const text = readFileSync(new URL(`${group}.json`, folder), 'utf8')
  return (JSON.parse(text) as GoldenCase[]).map((testCase) => ({ ...testCase, file: group }))
}

/** A case with expectations, together with the preceding cases that only set up its state. */
export interface CaseWithSetup {
  before: readonly GoldenCase[]
  expecting: GoldenCase
}

export function casesWithSetup(group: string): readonly CaseWithSetup[] {
  const cases: CaseWithSetup[] = []
  let before: GoldenCase[] = []
  for (const testCase of casesOf(group)) {
    if (testCase.state_only) before.push(testCase)
    else {
      cases.push({ before, expecting: testCase })
      before = []
    }
  }
  return cases
}

export function expectedOutcome(testCase: GoldenCase): Outcome {
  return {
    exit: testCase.exit ?? 0,
    stdout: Buffer.from(testCase.stdout_b64 ?? '', 'base64'),
    stderr: testCase.stderr_text ?? '',
  }
}
