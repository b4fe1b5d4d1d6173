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
  /** If it is set, the format must be `table` or `simple`, and none of these flags may be given. */
  readonly unless?: readonly string[]
}

const raw = ['raw', 'default']
/** With these flags, the caller expects that `get` may find nothing. */
const mayBeEmpty = [...raw, 'exitCode', 'minCreateRev', 'maxCreateRev', 'minModRev', 'maxModRev']
/** With these flags, a script takes a bare result or a verdict. */
const scripted = [
  ...raw,
  'exitCode',
  'expectCount',
  'require',
  'printValueOnly',
  'keysOnly',
  'countOnly',
]

/**
 * Every message also needs the name `tsctl`, because the output of `etcdctl` must not change.
 * Strict mode and a check with --expect-count do not consult this table.
 */
const rules = {
  /** The remedy for an error, a likely mistake in the line, and what the command is waiting for. */
  remedy: { stdout: 'any', stderr: 'terminal' },
  /** Any other hint beside a result, as when `del`, `watch` or `wait` lacks --prefix. */
  hint: { stdout: 'terminal', stderr: 'terminal' },
  /** The hint that `get` needs --decode. */
  decodeHint: { stdout: 'terminal', stderr: 'terminal', unless: raw },
  /** The hint that `get` lacks --prefix, or has a wildcard or an empty range. */
  emptyGetHint: { stdout: 'terminal', stderr: 'terminal', unless: mayBeEmpty },
  /** The hint that `get` has missed a key by a slash, or by its --rev. */
  similarKeyHint: { stdout: 'screen', stderr: 'screen', unless: [...mayBeEmpty, ...scripted] },
  /** The hint that `watch KEY/` or `wait KEY/` lacks --prefix, although no key is below it yet. */
  directoryHint: { stdout: 'screen', stderr: 'screen', unless: scripted },
  /** The line that says why a command cannot connect. `ConnectProgress` has further conditions. */
  connectProgress: { stdout: 'screen', stderr: 'screen', unless: scripted },
  /** The hint that `put --if-value` has failed by a newline. It belongs in a script's log too. */
  newlineHint: { stdout: 'any', stderr: 'any', unless: scripted },
  /** What a log must not get: a stored value in a hint, and a table's layout for people. */
  screenDetail: { stdout: 'screen', stderr: 'screen' },
} satisfies Record<string, MessageRule>

export interface Audience {
  gets(message: keyof typeof rules): boolean
}

interface Stream {
  readonly isTTY?: boolean | undefined
  readonly columns?: number
}

interface AudienceLine {
  /** The values of the flags. That of a flag which was not given is undefined, false or 0n. */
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
  const lacksAll = (flags: readonly string[]): boolean =>
    line?.getFormat().isForTerminal === true && !flags.some((flag) => isGiven(line.values[flag]))
  return {
    gets(message) {
      const { stdout, stderr, unless }: MessageRule = rules[message]
      const isForPerson = (io.program ?? 'tsctl') === 'tsctl' && isAtLeast('stderr', stderr)
      return isForPerson && isAtLeast('stdout', stdout) && (!unless || lacksAll(unless))
    },
  }
}

const isGiven = (value: unknown): boolean =>
  typeof value === 'bigint' ? value > 0n : value !== undefined && value !== false
