// This module repeats a command whose source or time was ambiguous, once for each possible meaning.
import {
  AmbiguousSourceError,
  UnknownElapsedTimeError,
} from '../../data/keyspace/sources/source.js'
import { isBucketPath } from '../../platform/files/url-scheme.js'
import type { ClusterSettings } from '../runtime/suggested/cluster-args.js'
import {
  formatSuggestedCommand,
  withoutClusterFlags,
} from '../runtime/suggested/suggested-command.js'

/** Returns a description and a command for each choice, or '' if `error` has none. */
export function formatSourceChoices(
  error: Error,
  argv: readonly string[],
  ctx: ClusterSettings,
): string {
  if (!(error instanceof AmbiguousSourceError || error instanceof UnknownElapsedTimeError))
    return ''
  const args = withoutClusterFlags(argv, ctx).flatMap(
    (arg) => /^(--(?:from|to|since|until))=(.*)$/s.exec(arg)?.slice(1) ?? arg,
  )
  const replace =
    error instanceof AmbiguousSourceError
      ? replacePath(args, error)
      : replaceTime(withoutYes(args), error)
  if (replace === undefined) return ''
  const needsCluster =
    args[0] !== 'snapshot' ||
    args.some((arg) => isBucketPath(arg)) ||
    (error instanceof UnknownElapsedTimeError && ctx.settings.context !== undefined)
  const choices = error.choices.filter(({ name }) => !hasEmptyPeriod(replace(name)))
  const lines = choices.map(({ name, description }) => {
    const command = formatSuggestedCommand(replace(name), needsCluster ? ctx : undefined)
    return `to use ${description}:\n  ${command}\n`
  })
  return lines.join('')
}

/** A revision in place of a time is a guess, so the user must see the plan and confirm it. */
function withoutYes(args: readonly string[]): string[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const flags = args.slice(0, end).filter((arg) => !/^(--yes|-y)(=|$)/.test(arg))
  // Another letter may follow in the same argument, as in `-yw json`.
  return [...flags.map((arg) => arg.replace(/^-y/, '-')), ...args.slice(end)]
}

/** Returns whether --since and --until are revisions that do not follow each other. */
function hasEmptyPeriod(args: readonly string[]): boolean {
  const revisionOf = (flag: string): number => Number(args.find((_, at) => args[at - 1] === flag))
  return revisionOf('--since') >= revisionOf('--until')
}

/** Returns the arguments with the name of a choice in place of the ambiguous one. */
type Replace = (name: string) => string[]

function replacePath(args: readonly string[], { path }: AmbiguousSourceError): Replace | undefined {
  // `snapshot restore` has the source as its argument. A key may have the same name as the path.
  const index = args.indexOf(path, args.indexOf('--from') + 1)
  return index < 0 ? undefined : (name) => args.with(index, name)
}

function replaceTime(
  args: readonly string[],
  { time, role }: UnknownElapsedTimeError,
): Replace | undefined {
  const hasTime = (arg: string): boolean => arg === time || arg.endsWith(`@${time}`)
  const flags = role === 'source' ? ['--from', '--to'] : [`--${role}`]
  const flagIndex = args.findIndex((arg, at) => hasTime(arg) && flags.includes(args[at - 1] ?? ''))
  // Commands such as `snapshot restore` and `browse` have the source as their argument.
  const index = flagIndex < 0 && role === 'source' ? args.findLastIndex(hasTime) : flagIndex
  const location = args[index]?.slice(0, -time.length).replace(/@$/, '')
  return location === undefined ? undefined : (name) => args.with(index, location + name)
}
