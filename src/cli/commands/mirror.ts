// `mirror follow|status|promote|reset` manages a copy of a prefix in another cluster.

import { defineGroup } from '../framework/command.js'
import { mirrorFollowCommand } from './mirror/follow.js'
import { promoteCommand } from './mirror/promote.js'
import { resetCommand } from './mirror/reset.js'
import { mirrorStatusCommand } from './mirror/status.js'

export const mirrorCommand = defineGroup({
  follow: {
    summary: 'Copies a prefix and all its changes to another cluster',
    command: mirrorFollowCommand,
  },
  status: { summary: 'Prints the state and the lag of each mirror', command: mirrorStatusCommand },
  promote: {
    summary: 'Ends a mirror, so that applications can use the copy',
    command: promoteCommand,
  },
  reset: {
    summary: 'Overwrites the copy, so that a stopped mirror can continue',
    command: resetCommand,
  },
})
