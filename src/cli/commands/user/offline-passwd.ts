// `tsctl user passwd NAME --data-dir DIR` resets a password in the data directory of a stopped
// member, for example when the root password is lost. The change is not replicated, but all members
// must have the same users. In a cluster of several members, the command therefore asks the
// operator to start the member and run a normal `user passwd` against it, which updates all
// members.

import { withoutPeerUrls } from '../../../connection/reach-member.js'
import { setPassword } from '../../../data/snapshot/member/set-password.js'
import type { Secret } from '../../../platform/secret.js'
import type { CommandContext } from '../../command.js'
import {
  formatSuggestedCommand,
  settingsAsUser,
} from '../../runtime/suggested/suggested-command.js'
import { withStoppedMember } from '../defrag/offline.js'

export interface OfflinePasswordChange {
  user: string
  password: Secret
  dataDir: string
  walDir: string | undefined
}

/** Sets the password in the stopped member's data and prints the remaining steps. */
export async function changePasswordOffline(
  ctx: CommandContext,
  change: OfflinePasswordChange,
): Promise<void> {
  const { user, password, dataDir } = change
  const { memberCount, localMember } = await withStoppedMember(ctx, { dataDir }, (deps) =>
    setPassword(
      dataDir,
      { ...change, password: password.reveal() },
      { ...deps, random: ctx.random },
    ),
  )
  await ctx.out.write('Password updated\n')
  if (memberCount < 2) return ctx.out.write(`Start the member; ${user} can then log in.\n`)
  const [endpoint] = localMember
    ? withoutPeerUrls(localMember.clientUrls, localMember.peerUrls)
    : []
  const target = endpoint === undefined ? undefined : { endpoints: [endpoint] }
  const asUser = settingsAsUser(user, ctx, { hasNewPassword: true })
  const command = formatSuggestedCommand(['user', 'passwd', user], asUser, target)
  await ctx.out.write(
    `Of the ${memberCount} members, only this one has the new password. Start it, and then run ` +
      `the following command to set the password on all members:\n  ${command}\n`,
  )
}
