// This module splits a command line for the fast path, which runs the simplest commands without
// loading the full CLI. Only unambiguous spellings are accepted; everything else is left to the
// parser of the full CLI.

/** The global flags that the fast path understands. Every command takes them. */
export const connectionFlags = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'command-timeout',
  'context',
] as const

/** The flags with a value that the fast path understands. */
const valueFlags = [...connectionFlags, 'rev', 'consistency', 'lease'] as const

const booleanFlags = ['print-value-only', 'keys-only', 'strict'] as const

export type FlagName = (typeof valueFlags)[number] | (typeof booleanFlags)[number]

export interface SimpleArguments {
  /** The command name and its arguments. */
  readonly positionals: readonly string[]
  /** The value of each flag that was given. A boolean flag has the string `'true'`. */
  readonly flags: ReadonlyMap<FlagName, string>
}

/**
 * The maximum length of an argument, in characters. A key and a value that both have this length
 * still fit into one HTTP/2 frame.
 */
const argumentLengthMax = 2048

/**
 * Splits `args` into positional arguments and flags. Returns undefined if the command line needs
 * the full parser.
 */
export function splitArguments(args: readonly string[]): SimpleArguments | undefined {
  const positionals: string[] = []
  const flags = new Map<FlagName, string>()
  for (let index = 0; index < args.length; index++) {
    const arg = args[index] ?? ''
    // Node replaces bytes that are not UTF-8 with U+FFFD, and only the full CLI can recover them.
    if (arg === '' || arg.length > argumentLengthMax || arg.includes('\ufffd')) return undefined
    if (!arg.startsWith('-')) {
      positionals.push(arg)
      continue
    }
    const booleanFlag = booleanFlags.find((name) => arg === `--${name}`)
    if (booleanFlag !== undefined) {
      // If a command's own flag precedes its name, the full parser (like etcdctl) does not
      // recognize it as boolean and treats the next argument as its value. Leave such a command
      // line to the full parser.
      if (positionals.length === 0 && booleanFlag !== 'strict') return undefined
      flags.set(booleanFlag, 'true')
      continue
    }
    const equals = arg.indexOf('=')
    const flag = equals < 0 ? arg : arg.slice(0, equals)
    const name = valueFlags.find((candidate) => flag === `--${candidate}`)
    const value = equals < 0 ? args[++index] : arg.slice(equals + 1)
    if (name === undefined || !value || flags.has(name)) return undefined
    flags.set(name, value)
  }
  return { positionals, flags }
}
