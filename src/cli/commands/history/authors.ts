// This module implements `history --who`. The user who made each change comes from the write-ahead
// log of a stopped member. Kubernetes writes all objects as the same etcd user, so for Kubernetes
// objects the output also names the field manager that last modified the object.

import type { SourceSpec } from '../../../data/keyspace/source-spec.js'
import { readAuthors } from '../../../data/snapshot/authors.js'
import { openMemberRecords } from '../../../data/snapshot/member-records.js'
import type { CommandContext } from '../../framework/command.js'
import { type DecodeOptions, loadValueDecoder } from '../../framework/decode-flags.js'
import type { Column } from '../../output/column.js'
import type { EventRow } from '../../output/key-value-columns.js'

/** Returns the author of a change, or undefined if it is unknown. */
export type AuthorLookup = (row: EventRow) => string | undefined

export const authorColumn = (authorOf: AuthorLookup): Column<EventRow> => ({
  name: 'who',
  isLeftAligned: true,
  value: authorOf,
})

/**
 * Loads the authors of changes. It reports on standard error how far back the write-ahead log goes,
 * so that a missing author is not mistaken for an anonymous change.
 */
export async function loadAuthorLookup(
  ctx: CommandContext,
  options: DecodeOptions & { from: SourceSpec | undefined },
): Promise<AuthorLookup> {
  const userOf = await loadUserLookup(ctx, options.from)
  const decoding = await loadValueDecoder(ctx.files, { ...options, shouldDecode: true })
  return ({ kv }) => {
    if (kv === undefined) return undefined
    const user = userOf?.(Number(kv.modRevision))
    const manager = latestFieldManager(decoding?.decode(kv.value, kv.key))
    if (user === undefined || manager === undefined) return user ?? manager
    return `${user}, ${manager}`
  }
}

async function loadUserLookup(
  ctx: CommandContext,
  from: SourceSpec | undefined,
): Promise<((revision: number) => string | undefined) | undefined> {
  const path = from?.kind === 'path' ? from.path : undefined
  const { files } = ctx
  if (path === undefined || (await files.stat(`${path}/member`))?.isDirectory !== true) {
    ctx.warn('users are recorded only in the log of a stopped member: use --from DIR\n')
    return undefined
  }
  await using records = await openMemberRecords(path, { files })
  const { firstRevision, hasUsers, findUsers } = await readAuthors(path, records, { files })
  if (firstRevision === undefined) ctx.warn(`the log in ${path} has no changes\n`)
  else if (hasUsers)
    ctx.warn(`the log in ${path} records users from revision ${firstRevision} on\n`)
  else {
    const since = `from revision ${firstRevision} on`
    ctx.warn(`the log in ${path}, ${since}, records no users: authentication was disabled\n`)
  }
  return (revision) =>
    findUsers(revision)
      ?.map((user) => user || 'nobody')
      .join(' or ')
}

/** Returns the manager and time of the newest entry in a Kubernetes object's `managedFields`. */
function latestFieldManager(object: unknown): string | undefined {
  const entries = getField(getField(object, 'metadata'), 'managedFields')
  if (!Array.isArray(entries)) return undefined
  const times = entries.map((entry) => String(getField(entry, 'time') ?? ''))
  const newestTime = times.toSorted().at(-1)
  const manager = getField(entries[times.indexOf(newestTime ?? '')], 'manager')
  return manager === undefined ? undefined : `${manager} ${newestTime}`
}

const getField = (object: unknown, name: string): unknown =>
  typeof object === 'object' && object !== null ? Reflect.get(object, name) : undefined
