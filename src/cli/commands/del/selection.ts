// This module finds the keys that --where, --name and --regex of `del` select.

import { hasAllMatchingEmptyAlternative } from '../../../data/keyspace/search/empty-alternative.js'
import { createMatcher } from '../../../data/keyspace/search/search-filter.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { type KeyRange, prefixRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { argToBytes, type CommandContext, UsageError } from '../../command.js'
import { describeEmpty } from '../../command-line/arguments/declaration.js'
import { ValueError } from '../../command-line/arguments/flag-values.js'
import type { Column } from '../../output/columns/column.js'
import { type KeyValueRow, keyValueColumns } from '../../output/columns/key-value-columns.js'
import { splitCondition } from '../../output/selection/condition-syntax.js'
import { isSameName } from '../../output/selection/field-names.js'
import { tryCompile } from '../../output/selection/match.js'
import { loadRowQuery } from '../../output/selection/row-query.js'
import { selectRows } from '../../output/selection/select-rows.js'
import { RemainingTtls } from '../../runtime/sources/remaining-ttls.js'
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
export async function createSelection(
  ctx: CommandContext,
  range: KeyRange,
  { where = [], literal = false, allowUnjudged = false, ...patterns }: Selectors,
) {
  for (const condition of where) refuseUnsetVariable(condition, { range, isLiteral: literal })
  const isWanted = createKeyMatcher(patterns)
  if (patterns.regex !== undefined)
    refuseEmptyAlternative(patterns.regex, { range, flag: '--regex' })
  const conditions = where.map(argToBytes)
  const query = await loadRowQuery({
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

/** Refuses a condition that has the form which an unset variable leaves. */
function refuseUnsetVariable(
  condition: string,
  { range, isLiteral }: { range: KeyRange; isLiteral: boolean },
): void {
  const flag = `--where ${condition}`
  const parts = splitCondition(argToBytes(condition), { allowsAngles: isLiteral })
  if (parts?.kind === 'equality' && parts.typed.length === 0)
    throw new UsageError(describeEmpty(`the text of ${flag}`))
  if (parts?.kind !== 'match') return
  const pattern = tryCompile(`${parts.typed}`)
  // The query reports an invalid expression.
  if (pattern instanceof SyntaxError) return
  if (pattern.test('')) {
    const problem = `the expression of ${flag} matches the empty text; is a shell variable unset?`
    throw new UsageError(`${problem} Make it require a character, as . does`)
  }
  if (isSameName(parts.field, 'key')) refuseEmptyAlternative(`${parts.typed}`, { range, flag })
}

/** `^$prefix` and `(old|$name)` match every key if their variable is unset. */
function refuseEmptyAlternative(
  regex: string,
  { range, flag }: { range: KeyRange; flag: string },
): void {
  const { key, range_end: end } = range
  const prefix = prefixRange(key).range_end.equals(end) ? `${key}` : ''
  if (/^[$()^]*$/.test(regex) || hasAllMatchingEmptyAlternative(regex, prefix))
    throw new UsageError(describeEmpty(`${flag} or one of its alternatives`))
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
