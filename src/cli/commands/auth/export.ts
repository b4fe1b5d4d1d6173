// `auth export` prints the users, roles and permissions of a cluster, a snapshot or a backup as the
// file that `auth import` reads.

import { toAccessDocument } from '../../../data/access/access-document.js'
import {
  type AccessState,
  mergeGrants,
  root,
  sortedByName,
} from '../../../data/access/access-state.js'
import { readClusterAccess } from '../../../data/access/cluster-access.js'
import { SourceError } from '../../../data/keyspace/sources/source.js'
import { formatMoment, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import type { CommandContext } from '../../command.js'
import { formatJson } from '../../output/columns/value.js'
import { formatYaml } from '../../output/formats/yaml.js'
import { formatGrant } from '../../output/text/grant-text.js'
import { resolveStoredLocation } from '../../runtime/sources/location.js'
import { printNotices } from '../../runtime/sources/sources.js'
import { type AccessRow, accessColumns, displayName } from './access-rows.js'

export async function exportAccess(
  ctx: CommandContext,
  from: SourceSpec | undefined,
): Promise<void> {
  const state = await readAccess(ctx, from)
  const { isText, documentSyntax } = ctx.out.format
  const hasRowFlags = ctx.out.plan.limit > 0 || (await ctx.out.namedColumns()).size > 0
  if (hasRowFlags || !(isText || documentSyntax)) {
    await ctx.out.printRows(accessColumns, [toRows(state)])
    return
  }
  ctx.out.countRows([...toRows(state)].length)
  const document = toAccessDocument(state)
  await ctx.out.write(
    documentSyntax === 'json' ? `${formatJson(document)}\n` : formatYaml(document),
  )
}

async function readAccess(ctx: CommandContext, from: SourceSpec | undefined): Promise<AccessState> {
  const location = await resolveStoredLocation(ctx, from)
  if (location.kind === 'cluster' && formatMoment(location) === undefined) {
    const { auth } = await location.ctx.connect()
    return readClusterAccess(auth, ctx.commandTimeout())
  }
  const stored = await import('../../../data/keyspace/stored-access.js')
  if (location.kind === 'cluster') throw new SourceError(stored.noAccessHistoryMessage)
  const { state, notices } = await stored.readStoredAccess(location, ctx)
  printNotices(ctx, notices)
  return state
}

/** Returns a row for each permission of a role and for each role of a user. */
function* toRows({ isEnabled, roles, users }: AccessState): Generator<AccessRow> {
  yield { kind: 'authentication', detail: isEnabled ? 'enabled' : 'disabled' }
  for (const [name, grants] of sortedByName(roles)) {
    if (name === root) continue
    if (grants.length === 0) yield { kind: 'role', name }
    for (const grant of mergeGrants(grants).values())
      yield { kind: 'role', name, detail: formatGrant(grant) }
  }
  for (const [name, userRoles] of sortedByName(users)) {
    if (userRoles.length === 0) yield { kind: 'user', name }
    for (const role of userRoles) yield { kind: 'user', name, detail: `role ${displayName(role)}` }
  }
}
