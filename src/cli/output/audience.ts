// This module decides which messages for people a run prints. A script can have a terminal too,
// from `ssh -t`, and then reads both streams as one, so a guess needs more signs of a person than a
// remedy does. Errors and warnings are always printed, and --strict never depends on this module.
import { terminalColumns } from '../../platform/streams/terminal-size.js'
import type { OutputFormat } from './format-traits.js'

/** A `screen` is a terminal that reports its width. */
type StreamKind = 'any' | 'terminal' | 'screen'

interface MessageRule {
  readonly stdout: StreamKind
  readonly stderr: StreamKind
  /** If it is set, the format must be `table`, or `simple` without any of these flags. */
  readonly unless?: readonly string[]
}

/** With these flags, a script takes one value or a verdict, and expects that it may be missing. */
const verdictFlags = ['raw', 'default', 'exitCode', 'expectCount', 'require']
const bareResultFlags = ['printValueOnly', 'keysOnly', 'countOnly']

/** Every message also needs the name `tsctl`, because the output of `etcdctl` must not change. */
const rules = {
  /** The remedy for an error, and what the command is waiting for. */
  remedy: { stdout: 'any', stderr: 'terminal' },
  /** A hint beside a result that shows a mistake, as when `get` lacks --prefix. */
  hint: { stdout: 'terminal', stderr: 'terminal', unless: verdictFlags },
  /** What a log must not get: progress, a guess, a stored value, and a layout for people. */
  screenDetail: {
    stdout: 'screen',
    stderr: 'screen',
    unless: [...verdictFlags, ...bareResultFlags],
  },
} satisfies Record<string, MessageRule>

export interface Audience {
  gets(message: keyof typeof rules): boolean
}

interface Stream {
  readonly isTTY?: boolean | undefined
  readonly columns?: number
}

interface AudienceLine {
  /** The values of the flags. That of a flag which was not given is undefined or false. */
  readonly values: Readonly<Record<string, unknown>>
  /** The planned format, which is not `simple` with --columns. Invalid settings make it throw. */
  getFormat(): OutputFormat
}

/** Without the parsed `line`, the messages that depend on flags are not printed. */
export function planAudience(
  io: { readonly program?: string; readonly stdout: Stream; readonly stderr: Stream },
  line?: AudienceLine,
): Audience {
  const isAtLeast = (name: 'stdout' | 'stderr', kind: StreamKind): boolean =>
    kind === 'any' ||
    (io[name].isTTY === true && (kind === 'terminal' || terminalColumns(io[name]) !== undefined))
  function lacksAll(flags: readonly string[]): boolean {
    const { isForTerminal = false, isFitted } = line?.getFormat() ?? {}
    const isGiven = (flag: string): boolean => (line?.values[flag] ?? false) !== false
    return isForTerminal && (isFitted || !flags.some(isGiven))
  }
  return {
    gets(message) {
      const { stdout, stderr, unless }: MessageRule = rules[message]
      const isForPerson = (io.program ?? 'tsctl') === 'tsctl' && isAtLeast('stderr', stderr)
      return isForPerson && isAtLeast('stdout', stdout) && (!unless || lacksAll(unless))
    },
  }
}
