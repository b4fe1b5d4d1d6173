// This module repeats a command whose source was ambiguous, once for each source that it may mean.
import { AmbiguousSourceError } from '../../../data/keyspace/sources/source.js'
import {
  type ClusterSettings,
  formatSuggestedCommand,
  withoutClusterFlags,
} from './suggested-command.js'

/** Returns a description and a command for each choice, or '' if `error` has none. */
export function formatSourceChoices(
  error: Error,
  argv: readonly string[],
  ctx: ClusterSettings,
): string {
  if (!(error instanceof AmbiguousSourceError)) return ''
  const { path, choices } = error
  const args = withoutClusterFlags(argv, ctx).flatMap((arg) =>
    arg === `--from=${path}` ? ['--from', path] : arg,
  )
  // `snapshot restore` has the source as its argument. A key may have the same name as the path.
  const index = args.indexOf(path, args.indexOf('--from') + 1)
  if (index < 0) return ''
  const needsCluster = args[0] !== 'snapshot' || args.some((arg) => /^s3:/i.test(arg))
  const lines = choices.map(({ name, description }) => {
    const command = formatSuggestedCommand(args.with(index, name), needsCluster ? ctx : undefined)
    return `to use ${description}:\n  ${command}\n`
  })
  return lines.join('')
}
