// `tsctl snapshot` saves, inspects, verifies and restores snapshots of the database. It includes
// the offline subcommands that etcdctl had up to 3.5 and that later releases moved to etcdutl.

import { awaitBoth } from '../../data/snapshot/await-both.js'
import { snapshotHashKv } from '../../data/snapshot/checks/hashkv.js'
import { snapshotStatus } from '../../data/snapshot/checks/status.js'
import { verifySnapshot } from '../../data/snapshot/checks/verify.js'
import { withUnpackedSnapshot } from '../../data/snapshot/file/compressed.js'
import { findDigestProblem } from '../../data/snapshot/file/digest.js'
import { parseInt64 } from '../framework/arguments/flag-values.js'
import {
  CommandError,
  defineCommand,
  defineGroup,
  requireOneArg,
  subcommand,
  UsageError,
} from '../framework/command.js'
import { withSpinner } from '../framework/terminal/progress-line.js'
import { restoreCommand } from './snapshot/restore.js'
import { saveCommand } from './snapshot/save.js'

export const hashKvCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<filename>', 'path')
      .option('--rev <int>', 'hash the history up to this revision; 0 for all', parseInt64, 0n),
  options({ rev }, args) {
    const [file] = args
    if (file === undefined || args.length > 1) {
      throw new UsageError(`accepts 1 arg(s), received ${args.length}`, 'failure')
    }
    return { file, revision: Number(rev) }
  },
  rows: { kind: 'snapshotHashKv' },
  async run(ctx, { file, revision }) {
    const hash = await withUnpackedSnapshot(file, ctx, (files) =>
      snapshotHashKv(file, { files, revision }),
    )
    await ctx.print({ kind: 'snapshotHashKv', hash })
  },
})

const offlineCommands = {
  status: subcommand('Prints the hash, revision, key count, size and version of a snapshot file', {
    declareArgs: (command) => command.argument('<filename>', 'path'),
    options: (_flags, args) => requireOneArg(args, 'snapshot status requires exactly one argument'),
    rows: { kind: 'snapshotStatus' },
    async run(ctx, file) {
      const [status, problem] = await withSpinner(ctx, `Reading ${file}`, (progress) =>
        withUnpackedSnapshot(file, ctx, (files) =>
          awaitBoth(snapshotStatus(file, { files, progress }), findDigestProblem(file, { files })),
        ),
      )
      await ctx.print({ kind: 'snapshotStatus', status })
      // The file's SHA-256 digest can reveal a corrupt value even if all database pages are valid.
      // The status has been printed regardless; now report the mismatch.
      if (problem !== undefined) throw new CommandError(problem)
    },
  }),
  restore: subcommand(
    'Creates the data directory of a new member from a snapshot file',
    restoreCommand,
  ),
  hashkv: subcommand(
    'Prints the hash of the keys and their history in a snapshot file',
    hashKvCommand,
  ),
  verify: subcommand('Verifies the digest, pages and records of a snapshot file', {
    declareArgs: (command) => command.argument('<filename>', 'path'),
    options: (_flags, args) => requireOneArg(args, 'snapshot verify requires exactly one argument'),
    rows: { kind: 'snapshotVerify', isSimpleText: true },
    async run(ctx, file) {
      const report = await withSpinner(ctx, `Verifying ${file}`, (progress) =>
        withUnpackedSnapshot(file, ctx, (files) => verifySnapshot(file, { files, progress })),
      )
      await ctx.print({ kind: 'snapshotVerify', report })
      if (report.findingCount > 0) {
        const problem = `snapshot file verification failed. ${report.findingCount} problems found.`
        throw new CommandError(problem)
      }
    },
  }),
}

export const snapshotCommand = defineGroup({
  save: subcommand('Saves a snapshot of the database of one endpoint to a file', saveCommand),
  ...offlineCommands,
})

/** The subcommands that need no server, which make up `etcdutl snapshot`. */
export const offlineSnapshotCommand = defineGroup(offlineCommands)
