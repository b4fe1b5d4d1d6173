// This module lists how the recorded output of etcdctl 3.4.23 differs from that of 3.7.4, which
// tsctl follows. Each entry is one difference with its reason.

export interface RecordedCommand {
  file: string
  format: string
  argv: readonly string[]
}

export interface Difference {
  reason: string
  /** The first release of etcdctl that has the difference. */
  since: string
  applies: (command: RecordedCommand) => boolean
  change: (text: string) => string
}

const commandOf = ({ argv }: RecordedCommand): string => argv.slice(0, 2).join(' ')

/**
 * The changes that turn recorded output into that of 3.7.4. Each must change at least one recorded
 * text.
 */
export const differences: readonly Difference[] = [
  {
    reason: 'watch in JSON includes the reason of a cancellation',
    since: '3.7',
    applies: ({ argv, format }) => argv[0] === 'watch' && format === 'json',
    change: (text) => text.replace(/("Created":(true|false))}/g, '$1,"CancelReason":""}'),
  },
  {
    reason: 'watch in JSON shows no events as null',
    since: '3.7',
    applies: ({ argv, format }) => argv[0] === 'watch' && format === 'json',
    change: (text) => text.replace('"Events":[]', '"Events":null'),
  },
  {
    reason: 'fields leaves out a revision of 0',
    since: '3.6',
    applies: ({ format }) => format === 'fields',
    change: (text) => text.replace('"Revision" : 0\n', ''),
  },
  {
    reason: 'txn in JSON uses the proto names for the nested responses',
    since: '3.5',
    applies: ({ argv, format }) => argv[0] === 'txn' && format === 'json',
    change: (text) =>
      text.replace(
        /"Response(Range|Put|DeleteRange)"/g,
        (_, name: string) => `"response${name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`)}"`,
      ),
  },
  {
    reason: 'JSON has short escapes for backspace and form feed',
    since: '3.5',
    applies: ({ file, format }) => file === 'names.json' && format === 'json',
    change: (text) => text.replace('\\u0008', '\\b').replace('\\u000c', '\\f'),
  },
  {
    // The bytes of such a name are lost when it is decoded. Newer servers reject it anyway.
    reason: 'names are valid UTF-8, in JSON',
    since: '3.7',
    applies: ({ file, format }) => file === 'names.json' && format === 'json',
    change: (text) => text.replace('bad\\ufffd\\ufffdname', 'bad\ufffd\ufffdname'),
  },
  {
    reason: 'names are valid UTF-8, in fields',
    since: '3.7',
    applies: ({ file, format }) => file === 'names.json' && format === 'fields',
    change: (text) => text.replace('bad\\xff\\xc3name', 'bad\ufffd\ufffdname'),
  },
  {
    reason: 'the alarm line has no space at its end',
    since: '3.7',
    applies: (command) => command.argv[0] === 'alarm' && command.format === 'simple',
    change: (text) => text.replace(/ \n/g, '\n'),
  },
  {
    reason: 'alarm in fields shows an absent header as zeros instead of dying',
    since: '3.6',
    applies: (command) => commandOf(command) === 'alarm list' && command.format === 'fields',
    change: () => '"ClusterID" : 0\n"MemberID" : 0\n"RaftTerm" : 0\n',
  },
]

/** Redraws the tables of etcdctl 3.7 with the borders of earlier releases. */
export const withAsciiBorders = (text: string): string =>
  text
    .replace(/[┌┬┐├┼┤└┴┘]/g, '+')
    .replaceAll('─', '-')
    .replaceAll('│', '|')

/** Matches the commands for which tsctl supports the table format and etcdctl does not. */
export const extraTableCommands =
  /^(get|put|del|txn|watch|lease|user|role|alarm|member(?! list)|move-leader|downgrade|auth status)\b/
