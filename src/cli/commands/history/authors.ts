// This module implements `history --who`. The user who made each change comes from the write-ahead
// log of a stopped member. Kubernetes writes all objects as the same etcd user, so for Kubernetes
// objects the output also names the field manager that made the change, if the object records one.

import { FieldManagerTracker } from '../../../data/kubernetes/field-managers.js'
import { parseExactJson } from '../../../data/kubernetes/json.js'
import { readAuthors } from '../../../data/snapshot/wal/authors.js'
import { openMemberRecords } from '../../../data/snapshot/wal/member-records.js'
import { JsonText } from '../../../data/values/json-text.js'
import type { CommandContext } from '../../command.js'
import type { HistoryRow } from '../../output/changes/history-lines.js'
import type { EventRow } from '../../output/columns/key-value-columns.js'
import { createValueDecoder } from '../../output/text/decode.js'
import type { Location } from '../../runtime/sources/location.js'

/** Adds the author to each row. It must receive every change once, oldest first. */
export type AuthorLookup = (rows: Iterable<EventRow>) => Iterable<HistoryRow>

/**
 * Loads the authors of changes. The first change without an author causes a notice with the reason,
 * so that it is not mistaken for an anonymous change.
 */
export async function loadAuthorLookup(ctx: CommandContext, from: Location): Promise<AuthorLookup> {
  const users = await loadUserLookup(ctx, from)
  const decoder = (await ctx.out.loadDecoder()) ?? createValueDecoder()
  const managers = new FieldManagerTracker()
  let hasWarned = false
  let hasManagers = false
  let isAbsenceExplained = false
  const authorOf = ({ kv }: EventRow): string | undefined => {
    if (kv === undefined) return undefined
    const user = users.userOf(Number(kv.modRevision))
    const isUpdate = kv.createRevision > 0 && kv.createRevision < kv.modRevision
    const lacksPrevious = isUpdate && !managers.hasVersionOf(kv.key)
    const decoded = decoder.decode(kv.value, kv.key)
    const object = decoded instanceof JsonText ? parseExactJson(decoded.text) : decoded
    const manager = managers.attribute(kv.key, object)
    if (manager !== undefined && lacksPrevious && !hasWarned) {
      hasWarned = true
      ctx.warning(unconfirmedManagerWarning(String(kv.modRevision)))
    }
    // For Kubernetes objects, the field manager is the author that the user is looking for.
    hasManagers ||= manager !== undefined
    if (user === undefined && !hasManagers && !isAbsenceExplained) {
      isAbsenceExplained = true
      ctx.hint(users.absenceReason)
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
  'because there is no earlier version to compare with'

interface UserLookup {
  userOf(revision: number): string | undefined
  /** Why `userOf` may have no user for a change. */
  readonly absenceReason: string
}

async function loadUserLookup(ctx: CommandContext, from: Location): Promise<UserLookup> {
  const path = from.kind === 'path' ? from.path : undefined
  const { files } = ctx
  const isDirectory = async (name: string) => (await files.stat(name))?.isDirectory === true
  if (path === undefined || !(await isDirectory(path)) || !(await isDirectory(`${path}/member`))) {
    const absenceReason =
      'etcd user names are not shown, because only the WAL records them; to see them, ' +
      'pass the data directory of a stopped member to --from'
    return { userOf: () => undefined, absenceReason }
  }
  await using records = await openMemberRecords(path, { files })
  const { firstRevision, hasUsers, findUsers } = await readAuthors(path, records, { files })
  const userOf = (revision: number): string | undefined =>
    findUsers(revision)
      ?.map((user) => user || 'nobody')
      .join(' or ')
  if (firstRevision === undefined)
    return { userOf, absenceReason: `the WAL in ${path} has no key changes` }
  const absenceReason = hasUsers
    ? 'a change has no user if it was made without authentication, ' +
      `or before revision ${firstRevision}, where the WAL in ${path} begins`
    : 'no users can be shown: authentication was disabled for all changes ' +
      `in the WAL in ${path} (since revision ${firstRevision})`
  return { userOf, absenceReason }
}
