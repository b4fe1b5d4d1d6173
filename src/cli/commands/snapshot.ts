// `tsctl snapshot` saves, inspects, verifies and restores snapshots of the database. It includes
// the offline subcommands that etcdctl had up to 3.5 and that later releases moved to etcdutl.

import { snapshotHashKv } from '../../data/snapshot/checks/hashkv.js'
import { withUnpackedSnapshot } from '../../data/snapshot/file/compressed.js'
import {
  type CommandLine,
  defineCommand,
  defineGroup,
  etcdutl,
  subcommand,
  UsageError,
} from '../command.js'
import { parseInt64 } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { restoreCommand } from './snapshot/restore.js'
import { saveCommand } from './snapshot/save.js'

export const hashKvCommand = defineCommand({
  origin: etcdutl('rev'),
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
  sorting: 'none',
  async run(ctx, { file, revision }) {
    const hash = await withUnpackedSnapshot(file, ctx, (files) =>
      snapshotHashKv(file, { files, revision }),
    )
    await ctx.out.print({ kind: 'snapshotHashKv', hash })
  },
})

/** etcdctl and etcdutl take one file, and scripts may match their message. */
const parseFiles = (name: string, args: readonly string[], { isDropIn }: CommandLine) =>
  !isDropIn && args.length > 1
    ? args
    : [requireOneArg(args, `snapshot ${name} requires exactly one argument`)]

const loadInspect = () => import('./snapshot/inspect.js')

const offlineCommands = {
  status: subcommand('Prints the hash, revision, key count, size and version of a snapshot file', {
    origin: etcdutl(),
    declareArgs: (command) => command.argument('<filename...>', 'path'),
    options: (_flags, args, line) => parseFiles('status', args, line),
    rows: { kind: 'snapshotStatus' },
    run: async (ctx, paths) => (await loadInspect()).printStatuses(ctx, paths),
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
    origin: etcdutl('skip-hash-check'),
    declareArgs: (command) =>
      command
        .argument('<filename...>', 'path')
        .option('--skip-hash-check', 'accept a file without a digest', false),
    options: ({ skipHashCheck }, args, line) => ({
      paths: parseFiles('verify', args, line),
      skipHashCheck,
    }),
    rows: { kind: 'snapshotVerify', isSimpleText: true },
    isCheck: true,
    run: async (ctx, options) => (await loadInspect()).printVerifications(ctx, options),
  }),
}

export const snapshotCommand = defineGroup({
  save: subcommand('Saves a snapshot of the database of one endpoint to a file', saveCommand),
  ...offlineCommands,
})

/** The subcommands that need no server, which make up `etcdutl snapshot`. */
export const offlineSnapshotCommand = defineGroup(offlineCommands)
