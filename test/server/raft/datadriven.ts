// Runs golden scripts, which have this format:
//
//     # a comment
//     command arg key=value key=(a b)
//     ----
//     expected output, up to the next empty line

export interface Command {
  /** The line number of the command, for error messages. */
  line: number
  name: string
  args: string[]
  /** The `key=value` arguments. `key=(a b)` is parsed as ['a', 'b']. */
  values: ReadonlyMap<string, string[]>
}

/** Runs every command of a script, and returns the script with the output that they printed. */
export function runScript(script: string, run: (command: Command) => string[]): string {
  const lines = script.split('\n')
  const rewritten: string[] = []
  for (let at = 0; at < lines.length; at++) {
    const text = lines[at] ?? ''
    rewritten.push(text)
    if (text === '' || text.startsWith('#')) continue
    const line = at + 1
    if (lines[at + 1] !== '----') throw new Error(`line ${line}: no ---- after the command`)
    while (at < lines.length && lines[at] !== '') at++
    const printed = run({ ...parseCommand(text), line }).join('\n') || 'ok'
    rewritten.push('----', printed, '')
  }
  return `${rewritten.join('\n').trimEnd()}\n`
}

function parseCommand(text: string): Omit<Command, 'line'> {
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
