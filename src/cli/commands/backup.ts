// `backup follow|status|verify|prune` manages a continuous backup, which records every change to a
// cluster. This module contains only the command-line interface, not the backup format.

import { defineGroup } from '../framework/command.js'
import { followCommand } from './backup/follow.js'
import { pruneCommand } from './backup/prune.js'
import { backupStatusCommand } from './backup/status.js'
import { verifyCommand } from './backup/verify.js'

export const backupCommand = defineGroup({
  follow: {
    summary: 'Backs up a cluster continuously until it is stopped',
    command: followCommand,
  },
  status: {
    summary: 'Prints how current a backup is and whether it has gaps',
    command: backupStatusCommand,
  },
  verify: {
    summary: 'Checks that a backup can be read and matches the cluster',
    command: verifyCommand,
  },
  prune: { summary: 'Removes the oldest part of a backup', command: pruneCommand },
})
