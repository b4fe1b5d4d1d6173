// This module describes the exit codes. `tsctl help exit-codes` prints the descriptions, and
// `npm run manual` writes them into docs/reference/exit-codes.md, to which their links are
// relative.
import type { ExitCode } from '../../../platform/process/exit-codes.js'
import { formatLabeled, formatLines, withoutLinks } from '../layout.js'

interface ExitCodeDescription {
  readonly meaning: string
  /** The situations that give the code, if `meaning` does not name them all. */
  readonly cases?: readonly string[]
}

/** The type makes a new exit code need a description. */
export const exitCodeDescriptions: Readonly<
  Record<(typeof ExitCode)[keyof typeof ExitCode], ExitCodeDescription>
> = {
  0: { meaning: 'The command succeeded. A missing key is not an error for `get` or `del`.' },
  1: {
    meaning:
      'The command failed, and no other code applies. Typical causes are a refused connection, ' +
      'a timeout, a rejected request, an unknown flag, and a value that a flag cannot parse.',
  },
  2: {
    meaning: 'The login failed. A few commands use this code for [other failures](#code-2) too.',
    cases: [
      'The server rejected the login, or no server responded to the login. `doctor` and ' +
        '`endpoint health` exit with 1 instead, and `snapshot save` exits with 5.',
      '`wait` or `watch` timed out during an outage, so it may have missed a change.',
      'No server confirmed the end of the lease of `lease keep-alive`.',
      '`--endpoints` is empty.',
      '`lease list`, `lease timetolive` or `lease keep-alive --once` failed.',
      '`tsctl server` could not parse a flag.',
    ],
  },
  3: {
    meaning:
      'The input of `txn` or `watch -i` is invalid, although an unknown flag in a line of ' +
      '`watch -i` gives 128. `check` uses this code if the prefix for its test keys is not empty.',
  },
  4: {
    meaning:
      '`-w`, `--columns`, `--where`, `--sort-by` or `get --order` has an unsupported value, a ' +
      'row [cannot be judged](output-formats.md#rows-that-cannot-be-judged), a ' +
      'check seems mistyped, or the history does not cover the period of a read.',
  },
  5: {
    meaning: 'The command [did not finish](#code-5).',
    cases: [
      'The server canceled a watch, for example because its revision was compacted. With ' +
        '`--state`, a rejected login gives 2 instead, and a missing permission gives 1.',
      '`watch --initial` or `watch --state` [may have missed a deletion]' +
        '(file-formats.md#state-file-of-a-watch).',
      '`watch --timeout` without `--state` ended before its command had run for every event.',
      '`snapshot save` saved nothing.',
      'You interrupted a prompt, a restore, or a bulk change such as `import`.',
    ],
  },
  6: { meaning: 'Standard output could not be written, for example because the disk is full.' },
  7: {
    meaning: 'The [result is negative](#code-7), for example because a condition was false.',
    cases: [
      'The condition of a write was false, as with `put --if-absent`, or with a `txn --if` that ' +
        'has no `--else`.',
      '`auth can-i` found that the user lacks the permission.',
      '`get --raw` did not find the key or the field.',
      '`put --set` or `put --unset` did not find the key.',
      '`diff --exit-code` found a difference.',
      'A command had `--require`, and found no row, or one that does not meet the condition.',
      'A command had `--expect-count`, and found another number of rows.',
      'A command such as `get` or `ls` had `--exit-code`, and ' +
        '[found nothing](output-formats.md#counts-and-exit-codes).',
      '`rollback`, `copy` or `import` [did only a part of its work](#rollback-copy-and-import).',
      '`export --nested` left out a key with a lease, and had no `--leases skip`.',
      '`export --to-dir` kept other files in the folder, which `import` would read as keys.',
      'Another client changed a key that `del --where` was about to delete.',
      '`wait` or `status --wait` timed out, or another client held the lock until `lock --wait` ' +
        'ended.',
      '`watch --timeout` ended before `--count` events had arrived.',
      '`status --count` found too few members.',
      "`snapshot save --keep` found that the cluster's revision is lower than in an earlier " +
        'snapshot.',
      '`snapshot save` saved the data of a member that has no leader, without `--consistency s`.',
      '`snapshot save --salvage` could not make an exact copy.',
      '`auth import` would leave a working password to a `certificateOnly` user.',
      'A mirror cannot continue until you decide what to do.',
      'A change needed a confirmation, and did not get it.',
      'The context [forbids the change](../guides/contexts.md#guard-a-cluster), because it is ' +
        'read-only, has a damaged guard or protects the key. A protected key also makes ' +
        '`--dry-run` fail.',
    ],
  },
  128: {
    meaning:
      'The number of arguments is wrong, flags conflict, the line ' +
      '[would give a wrong result](strict-mode.md#refused-lines), or a TLS file is ' +
      'unusable. Most invalid arguments give this code too, but some give 1, as in etcdctl.',
  },
}

const introduction = "tsctl uses etcdctl's exit codes, and adds code 7."

const notes = [
  'A write that timed out may still have been applied.',
  '`env`, `lock`, `put --while` and `run` exit with the code of their child command.',
]

/** Returns the text of `tsctl help exit-codes`. */
export function formatExitCodesHelp(): string {
  const codes = Object.entries(exitCodeDescriptions).flatMap(([code, { meaning, cases = [] }]) => [
    formatLabeled(`  ${code.padEnd(5)}`, withoutLinks(meaning)),
    ...cases.map((text) => formatLabeled('       - ', withoutLinks(text))),
  ])
  return [
    formatLines(introduction),
    codes.join(''),
    `For scripts:\n${notes.map((note) => formatLabeled('  - ', note)).join('')}`,
    formatLines(
      'docs/reference/exit-codes.md has the details of the codes, and ' +
        'docs/reference/strict-mode.md lists the lines that tsctl refuses.',
    ),
  ].join('\n')
}
