// `mirror follow|status|promote|reset` manages a copy of a prefix in another cluster.

import { defineGroup, subcommand } from '../command.js'
import { mirrorFollowCommand } from './mirror/follow.js'
import { promoteCommand } from './mirror/promote.js'
import { resetCommand } from './mirror/reset.js'
import { mirrorStatusCommand } from './mirror/status.js'

export const mirrorCommand = defineGroup({
  follow: subcommand('Copies a prefix and all its changes to another cluster', mirrorFollowCommand),
  status: subcommand('Prints the state and the lag of each mirror', mirrorStatusCommand),
  promote: subcommand('Ends a mirror, so that applications can use the copy', promoteCommand),
  reset: subcommand('Overwrites the copy, so that a stopped mirror can continue', resetCommand),
})
