// Runs and updates golden scripts, which have this format:
//
//     # a comment
//     command arg key=value key=(a b)
//     ----
//     expected output, up to the next empty line
//
// With UPDATE_GOLDEN=1, the expected output is replaced by the current output of the commands.
import { readFileSync, writeFileSync } from 'node:fs'

export interface Command {
  /** The line number of the command, for error messages. */
  line: number
  name: string
  args: string[]
  /** The `key=value` arguments. `key=(a b)` is parsed as ['a', 'b']. */
  values: ReadonlyMap<string, string[]>
  expected: string
}

export interface Outcome {
  command: Command
  printed: string
}

/**
 * Runs every command of a script. The caller compares the printed output with the expected output.
 */
export function runScript(path: string, run: (command: Command) => string[]): Outcome[] {
  const lines = readFileSync(path, 'utf8').split('\n')
  const outcomes: Outcome[] = []
  const rewritten: string[] = []
  for (let at = 0; at < lines.length; at++) {
    const text = lines[at] ?? ''
    rewritten.push(text)
    if (text === '' || text.startsWith('#')) continue
    const expected: string[] = []
    const line = at + 1
    if (lines[at + 1] !== '----') throw new Error(`${path}:${line}: no ---- after the command`)
    for (at += 2; at < lines.length && lines[at] !== ''; at++) expected.push(lines[at] ?? '')
    const command = { ...parseCommand(text), line, expected: expected.join('\n') }
    const printed = run(command).join('\n') || 'ok'
    outcomes.push({ command, printed })
    rewritten.push('----', printed, '')
  }
  if (process.env.UPDATE_GOLDEN === '1') {
    writeFileSync(path, `${rewritten.join('\n').trimEnd()}\n`)
    return outcomes.map(({ command, printed }) => ({
      command: { ...command, expected: printed },
      printed,
    }))
  }
  return outcomes
}

function parseCommand(text: string): Omit<Command, 'line' | 'expected'> {
  const tokens: string[] = []
  const values = new Map<string, string[]>()
  for (const [part] of text.matchAll(/[^\s=]+=\([^)]*\)|\S+/g)) {
    const [key, value] = [part.split('=', 1)[0] ?? '', part.slice(part.indexOf('=') + 1)]
    if (!part.includes('=')) tokens.push(part)
    else values.set(key, value.startsWith('(') ? parseList(value) : [value])
  }
  const [name = '', ...rest] = tokens
  return { name, args: rest, values }
}

const parseList = (value: string): string[] => value.slice(1, -1).split(/\s+/).filter(Boolean)
