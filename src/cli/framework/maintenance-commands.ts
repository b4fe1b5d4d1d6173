// This module formats the commands that maintain a cluster's database, for a user who may run them
// and for the members that can be reached.

import type { Connection } from '../../connection/connection.js'
import { hasNoId, type MemberView } from '../../connection/diagnosis/cluster-view.js'
import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import type { CommandContext } from './command.js'
import { formatSuggestedCommand, settingsAsUser } from './suggested-command.js'

export interface RemedyDeps {
  readonly ctx: CommandContext
  readonly connection: Connection
  readonly members: readonly MemberView[]
  /** The time limit of each request, and for reading the keys as a whole. */
  readonly timeoutMs: number
}

/** Returns the facts {tsctl} and {defrag} for a user who may maintain the database. */
export async function maintenanceCommands(deps: RemedyDeps): Promise<Observation['facts']> {
  const { ctx, members } = deps
  const admin = (await lacksRootRole(deps)) ? settingsAsUser('root', ctx) : ctx
  const tsctl = formatSuggestedCommand([], admin)
  // `defrag --cluster` fails unless every member responds at the URL that it advertises, which a
  // member does not if it is down, or behind a tunnel or a container's port mapping.
  const isAdvertised = ({ member, result }: MemberView): boolean =>
    hasNoId(member) ||
    (result !== undefined && member.clientURLs.some((url) => url.endsWith(result.endpoint)))
  if (members.every(isAdvertised)) return { tsctl }
  const endpoints = members.flatMap(({ result }) => result?.endpoint ?? [])
  const given = await ctx.endpoints()
  if (given.length === endpoints.length && given.every((it) => endpoints.includes(it))) {
    return { tsctl, defrag: `${tsctl} defrag` }
  }
  // With --endpoints, a command would lose the credentials and the guards of its context.
  if (ctx.settings.context !== undefined) return { tsctl }
  return { tsctl, defrag: formatSuggestedCommand(['defrag'], admin, { endpoints }) }
}

/** etcd lets every user read their own roles. */
export async function lacksRootRole({
  connection,
  timeoutMs,
}: Pick<RemedyDeps, 'connection' | 'timeoutMs'>): Promise<boolean> {
  const { userName: name } = connection
  if (!name) return false
  const user = await connection.auth.userGet({ name }, { deadlineMs: timeoutMs }).catch(() => {})
  return user !== undefined && !user.roles.includes('root')
}
