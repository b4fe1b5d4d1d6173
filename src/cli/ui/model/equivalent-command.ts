// This module builds the tsctl command that prints what a UI currently shows. Users can copy it
// into a terminal, a script or a message, and learn the CLI that way. The module is pure and uses
// no Node APIs, because the web UI also runs it in the browser.

import { type Shell, shellQuote } from '../../command-line/arguments/shell-quote.js'
import { commandArgs } from '../../runtime/suggested/command-args.js'
import type { Row } from './protocol.js'

/** A description of what a UI currently shows. */
export interface ViewLocation {
  readonly view: 'keys' | 'space' | 'cluster' | 'access'
  /** The current directory: a prefix that ends with the separator, or empty for all keys. */
  readonly in: string
  /** The selected key, if any. */
  readonly key?: string | undefined
  /** The past moment (a revision or a time) that is shown, or undefined for the latest state. */
  readonly at?: string | undefined
  /**
   * Whether the UI shows the state at `at` by itself, instead of comparing it with the latest
   * state.
   */
  readonly isPointInTime?: boolean | undefined
  /**
   * The first of the two moments that are compared for `key`, or undefined if there is no such
   * comparison.
   */
  readonly from?: string | undefined
  /** The second moment of that comparison, or undefined for the latest state. */
  readonly to?: string | undefined
  /** The text that is being searched for, if any. */
  readonly find?: string | undefined
  /** The results of that search so far. */
  readonly matches?: readonly Pick<Row, 'mark'>[] | undefined
  /** Whether the list shows only the keys that have changed since `at`. */
  readonly isOnlyChanged?: boolean | undefined
  /** Whether the list shows the deleted keys instead of the existing ones. */
  readonly showsDeleted?: boolean | undefined
  /** The key for which the access view shows who has the permission `may`. */
  readonly who?: string | undefined
  /** The permission that the access view checks for the key `who`. The default is `read`. */
  readonly may?: 'read' | 'write' | undefined
}

/** The parts of the command that depend on the cluster or file, and not on the view. */
export interface CommandBase {
  /** The start of the command, such as `tsctl --context prod`. */
  readonly command: string
  /** The shell to quote for. The default is `posix`. */
  readonly shell?: Shell
  /** The file that is being viewed, or undefined for a cluster. */
  readonly from: string | undefined
}

/** Returns the flags with which a command takes a prefix without a final slash as a directory. */
export const separatorFlags = (prefix: string): string[] =>
  prefix === '' || prefix.endsWith('/') ? [] : ['--separator', [...prefix].at(-1) ?? '']

export function equivalentCommand(
  location: ViewLocation,
  { command, shell, from }: CommandBase,
): string {
  const { at, key, find, isPointInTime = false } = location
  const sourceFor = (moment: string | undefined): string | undefined =>
    moment === undefined ? from : formatSourceAt(moment, from)
  const flag = (name: string, value: string | undefined): readonly string[] =>
    value === undefined ? [] : [name, value]
  const formatCommand = (...argGroups: readonly (readonly string[])[]): string =>
    [command, ...argGroups.flat().map((arg) => shellQuote(arg, shell))].join(' ')
  const directoryArgs = location.in === '' ? [] : [location.in.replace(/(.)\/$/, '$1')]
  const fromFlag = flag('--from', sourceFor(at))
  const directoryFlags = [...fromFlag, ...separatorFlags(location.in)]
  const isComparison = from === undefined && at !== undefined && !isPointInTime
  switch (location.view) {
    case 'space':
      return formatCommand(commandArgs(['du'], directoryArgs, directoryFlags))
    case 'cluster':
      return formatCommand(['status'])
    case 'access':
      return location.who === undefined || location.who === ''
        ? formatCommand(['user', 'list'])
        : formatCommand(commandArgs(['auth', 'who-can', location.may ?? 'read'], [location.who]))
    case 'keys':
  }
  if (key !== undefined && location.from !== undefined) {
    const comparisonFlags = [
      flag('--from', sourceFor(location.from)),
      flag('--to', sourceFor(location.to)),
    ]
    return formatCommand(commandArgs(['diff'], [key], comparisonFlags.flat()))
  }
  if (location.showsDeleted)
    return formatCommand(
      commandArgs(['find'], directoryArgs, ['--deleted', '-l', ...directoryFlags]),
    )
  if (find !== undefined) {
    return searchVariants(location)
      .map((flags) =>
        commandArgs(['find'], directoryArgs, ['--text', find, ...flags, ...directoryFlags]),
      )
      .map((args) => formatCommand(args))
      .join(' && ')
  }
  if (key === undefined) {
    const name = isComparison ? ['diff'] : ['ls', '-l']
    return formatCommand(commandArgs(name, directoryArgs, directoryFlags))
  }
  return formatCommand(commandArgs([isComparison ? 'diff' : 'get'], [key], fromFlag))
}

/**
 * Returns the extra flags of each `find` that a search needs, because one `find` lists either
 * existing or deleted keys. At a past moment, a key that is marked as deleted still existed.
 */
function searchVariants({ at, matches = [] }: ViewLocation): string[][] {
  const deletedCount = matches.filter(({ mark }) => mark === 'deleted').length
  if (at !== undefined || deletedCount === 0) return [[]]
  return deletedCount === matches.length ? [['--deleted']] : [[], ['--deleted']]
}

/**
 * Returns the value of `--from` that selects `moment` in the file `from`, such as `backup@20m`. If
 * `from` is empty, the value refers to the cluster, as in `1800` or `@20m`.
 */
const formatSourceAt = (moment: string, from = ''): string =>
  from === '' && /^\d+$/.test(moment) ? moment : `${from}@${moment}`
