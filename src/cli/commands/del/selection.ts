// This module finds the keys that --where, --name and --regex of `del` select.

import { hasAllMatchingEmptyAlternative } from '../../../data/keyspace/search/empty-alternative.js'
import { createMatcher } from '../../../data/keyspace/search/search-filter.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { describeEmpty } from '../../framework/arguments/declaration.js'
import { ValueError } from '../../framework/arguments/flag-values.js'
import { argToBytes, type CommandContext, UsageError } from '../../framework/command.js'
import { RemainingTtls } from '../../framework/sources/remaining-ttls.js'
import type { Column } from '../../output/columns/column.js'
import { type KeyValueRow, keyValueColumns } from '../../output/columns/key-value-columns.js'
import { equalityPattern } from '../../output/selection/condition.js'
import { createRowQuery } from '../../output/selection/row-query.js'
import { selectRows } from '../../output/selection/select-rows.js'
import { parseGlob, parseRegex, toKeySearch } from '../find/patterns.js'

export interface Selectors {
  readonly where?: readonly string[] | undefined
  readonly literal?: boolean
  readonly allowUnjudged?: boolean
  readonly name?: string | undefined
  readonly regex?: string | undefined
}

export const comparableColumns = (ttls = new RemainingTtls()): readonly Column<KeyValueRow>[] => [
  ...keyValueColumns(),
  ttls.column,
]

/** Throws for an invalid selector, without any request. */
export function createSelection(
  ctx: CommandContext,
  range: KeyRange,
  { where = [], literal = false, allowUnjudged = false, ...patterns }: Selectors,
) {
  const empty = where.find((it) => equalityPattern.exec(it)?.[0] === it)
  if (empty !== undefined) throw new UsageError(describeEmpty(`the text of --where ${empty}`))
  const isWanted = createKeyMatcher(patterns)
  if (patterns.regex !== undefined) refuseEmptyAlternative(patterns.regex, range)
  const conditions = where.map(argToBytes)
  const query = createRowQuery({
    conditions,
    nowMs: ctx.clock.wall(),
    decode: undefined,
    purpose: 'deletion',
    isLiteral: literal,
    allowsUnjudged: allowUnjudged,
    onWarning: (text) => ctx.warning(text),
  })
  const ttls = new RemainingTtls()
  const selection = selectRows([], { query }, comparableColumns(ttls))
  return {
    /** Yields the selected keys, and throws at the end if the conditions were mistyped. */
    async *read(source: Source): AsyncGenerator<KeyValueView[]> {
      query.restartCounts()
      // The undo on a terminal needs the values too.
      const detail = conditions.length > 0 || ctx.isInteractive ? 'values' : 'keys'
      const batches = source.keyValues(range, { detail, isWanted })
      const ttlSource = { selection, currentCluster: source.liveCluster?.connection }
      for await (const kvs of ttls.select<KeyValueView>(ctx, ttlSource, batches)) yield [...kvs]
      query.refuseMistyped({ isFinal: true })
      query.warnOfMistakes()
    },
    /** Call it after the deletion. It throws if keys have stayed because they were not judged. */
    finish(): void {
      query.refuseUnjudged()
      query.warnOfUnjudged()
    },
  }
}

/** `^$prefix` and `(old|$name)` match every key if their variable is unset. */
function refuseEmptyAlternative(regex: string, { key, range_end: end }: KeyRange): void {
  const prefix = prefixRange(key).range_end.equals(end) ? `${key}` : ''
  if (/^[$()^]*$/.test(regex) || hasAllMatchingEmptyAlternative(regex, prefix))
    throw new UsageError(describeEmpty('--regex or one of its alternatives'))
}

function createKeyMatcher({ name, regex }: Selectors): (kv: KeyValueView) => boolean {
  try {
    const patterns = {
      name: name ? parseGlob(name) : undefined,
      regex: regex ? parseRegex(regex) : undefined,
    }
    return createMatcher(toKeySearch({ ...patterns, separator: '/' }))
  } catch (error) {
    throw error instanceof ValueError ? new UsageError(error.message) : error
  }
}
