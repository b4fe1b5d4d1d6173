// `backup follow|status|verify|prune` manages a continuous backup, which records every change to a
// cluster. This module contains only the command-line interface, not the backup format.

import { defineGroup, subcommand } from '../command.js'
import { followCommand } from './backup/follow.js'
import { pruneCommand } from './backup/prune.js'
import { backupStatusCommand } from './backup/status.js'
import { verifyCommand } from './backup/verify.js'

export const backupCommand = defineGroup({
  follow: subcommand('Backs up a cluster continuously until it is stopped', followCommand),
  status: subcommand('Prints how current a backup is and whether it has gaps', backupStatusCommand),
  verify: subcommand('Checks that a backup can be read and matches the cluster', verifyCommand),
  prune: subcommand('Removes the oldest part of a backup', pruneCommand),
})
