// This module implements `history --who`. The user who made each change comes from the write-ahead
// log of a stopped member. Kubernetes writes all objects as the same etcd user, so for Kubernetes
// objects the output also names the field manager that made the change, if the object records one.

import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { FieldManagerTracker } from '../../../data/kubernetes/field-managers.js'
import { readAuthors } from '../../../data/snapshot/wal/authors.js'
import { openMemberRecords } from '../../../data/snapshot/wal/member-records.js'
import type { CommandContext } from '../../framework/command.js'
import { type DecodeOptions, loadValueDecoder } from '../../framework/flags/decode-flags.js'
import type { Column } from '../../output/column.js'
import type { EventRow } from '../../output/key-value-columns.js'

export interface AuthoredRow extends EventRow {
  /** It is undefined if the author is unknown. */
  readonly author?: string | undefined
}

/** Adds the author to each row. It must receive every change once, oldest first. */
export type AuthorLookup = (rows: Iterable<EventRow>) => Iterable<AuthoredRow>

export const authorColumn: Column<AuthoredRow> = {
  name: 'who',
  isLeftAligned: true,
  value: ({ author }) => author,
}

/**
 * Loads the authors of changes. It reports on standard error how far back the write-ahead log goes,
 * so that a missing author is not mistaken for an anonymous change.
 */
export async function loadAuthorLookup(
  ctx: CommandContext,
  options: DecodeOptions & { from: SourceSpec | undefined },
): Promise<AuthorLookup> {
  const userOf = await loadUserLookup(ctx, options.from)
  const decoder = await loadValueDecoder(ctx, { ...options, shouldDecode: true })
  const managers = new FieldManagerTracker()
  let hasWarned = false
  const authorOf = ({ kv }: EventRow): string | undefined => {
    if (kv === undefined) return undefined
    const user = userOf?.(Number(kv.modRevision))
    const lacksPrevious = Number(kv.version) > 1 && !managers.hasVersionOf(kv.key)
    const manager = managers.attribute(kv.key, decoder?.decode(kv.value, kv.key))
    if (manager !== undefined && lacksPrevious && !hasWarned) {
      hasWarned = true
      ctx.warn(unconfirmedManagerWarning(String(kv.modRevision)))
    }
    if (user === undefined || manager === undefined) return user ?? manager
    return `${user}, ${manager}`
  }
  return function* (rows) {
    for (const row of rows) yield { ...row, author: authorOf(row) }
  }
}

const unconfirmedManagerWarning = (revision: string): string =>
  "the Kubernetes field manager shown for an object's oldest change (such as revision " +
  `${revision}) is a guess from its managedFields, ` +
  'because there is no earlier version to compare with\n'

async function loadUserLookup(
  ctx: CommandContext,
  from: SourceSpec | undefined,
): Promise<((revision: number) => string | undefined) | undefined> {
  const path = from?.kind === 'path' ? from.path : undefined
  const { files } = ctx
  const isDirectory = async (name: string) => (await files.stat(name))?.isDirectory === true
  if (path === undefined || !(await isDirectory(path)) || !(await isDirectory(`${path}/member`))) {
    ctx.warn(
      'etcd user names are not shown, because only the WAL records them; to see them, ' +
        'pass the data directory of a stopped member to --from\n',
    )
    return undefined
  }
  await using records = await openMemberRecords(path, { files })
  const { firstRevision, hasUsers, findUsers } = await readAuthors(path, records, { files })
  if (firstRevision === undefined) ctx.warn(`the WAL in ${path} has no key changes\n`)
  else if (hasUsers)
    ctx.warn(
      'a change has no user if it was made without authentication, ' +
        `or before revision ${firstRevision}, where the WAL in ${path} begins\n`,
    )
  else {
    const since = `since revision ${firstRevision}`
    ctx.warn(
      'no users can be shown: ' +
        `authentication was disabled for all changes in the WAL in ${path} (${since})\n`,
    )
  }
  return (revision) =>
    findUsers(revision)
      ?.map((user) => user || 'nobody')
      .join(' or ')
}
