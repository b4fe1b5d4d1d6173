// authors.ts: history --who: the user who made each change, from the log of a stopped member; and
// for objects of Kubernetes, which have one user, the program that says it changed them last.

import type { SourceWord } from '../../../data/keyspace/source-word.js'
import { authorsIn } from '../../../data/snapshot/authors.js'
import { openMemberRecords } from '../../../data/snapshot/member-records.js'
import type { CommandContext } from '../../framework/context.js'
import { type DecodeOptions, decodingFor } from '../../framework/decoding.js'
import type { Column } from '../../output/column.js'
import type { EventRow } from '../../output/pair-columns.js'

/** Undefined: nobody knows. */
export type AuthorOf = (row: EventRow) => string | undefined

export const authorColumn = (authorOf: AuthorOf): Column<EventRow> => ({
  name: 'who',
  isLeft: true,
  value: authorOf,
})

/** Says on standard error how far back it knows, because what is not told is not nobody's. */
export async function authors(
  ctx: CommandContext,
  options: DecodeOptions & { from: SourceWord | undefined },
): Promise<AuthorOf> {
  const userOf = await usersOf(ctx, options.from)
  const decoding = await decodingFor(ctx.files, { ...options, isDecoded: true })
  return ({ pair }) => {
    if (pair === undefined) return undefined
    const user = userOf?.(Number(pair.modRevision))
    const manager = managerOf(decoding?.decode(pair.value, pair.key))
    if (user === undefined || manager === undefined) return user ?? manager
    return `${user}, ${manager}`
  }
}

async function usersOf(
  ctx: CommandContext,
  from: SourceWord | undefined,
): Promise<((revision: number) => string | undefined) | undefined> {
  const path = from?.kind === 'path' ? from.path : undefined
  const { files } = ctx
  if (path === undefined || (await files.stat(`${path}/member`))?.isDirectory !== true) {
    ctx.warn('only the log of a stopped member names users: use --from DIR\n')
    return undefined
  }
  await using records = await openMemberRecords(path, { files })
  const { firstRevision, hasUsers, of } = await authorsIn(path, records, { files })
  if (firstRevision === undefined) ctx.warn(`the log in ${path} has no changes\n`)
  else if (hasUsers) ctx.warn(`the log in ${path} names users from revision ${firstRevision} on\n`)
  else {
    const since = `from revision ${firstRevision} on`
    ctx.warn(`the log in ${path}, ${since}, names no user: authentication was off\n`)
  }
  return (revision) =>
    of(revision)
      ?.map((user) => user || 'nobody')
      .join(' or ')
}

/** The newest of the entries that say which program set which fields. */
function managerOf(object: unknown): string | undefined {
  const entries = field(field(object, 'metadata'), 'managedFields')
  if (!Array.isArray(entries)) return undefined
  const times = entries.map((entry) => String(field(entry, 'time') ?? ''))
  const newest = times.toSorted().at(-1)
  const manager = field(entries[times.indexOf(newest ?? '')], 'manager')
  return manager === undefined ? undefined : `${manager} ${newest}`
}

const field = (object: unknown, name: string): unknown =>
  typeof object === 'object' && object !== null ? Reflect.get(object, name) : undefined
