// `tsctl snapshot restore` creates the data directory of a new member from a snapshot file, without
// contacting a server. Both `tsctl server` and etcd can start from the result.

import { parseS3Location } from '../../../data/s3/location.js'
import { createEtcdutlLog } from '../../../data/snapshot/etcdutl-log.js'
import {
  dataDirOf,
  findBumpProblem,
  parseInitialMembers,
  type RestoreOptions,
  restoreDefaults,
  restoreSnapshot,
} from '../../../data/snapshot/member/restore.js'
import {
  adviseStartRevision,
  clockRevisionAt,
} from '../../../data/snapshot/member/start-revision.js'
import { absolutePath } from '../../../platform/absolute-path.js'
import { parseLocalPath, parseUint64, ValueError } from '../../framework/arguments/flag-values.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  requireOneArg,
  UsageError,
} from '../../framework/command.js'
import { formatSuggestedCommand } from '../../framework/hints/suggested-command.js'
import { withSpinner } from '../../framework/terminal/progress-line.js'
import { yesFlag } from './confirm-users.js'
import type { RestoreReport } from './restore-backup.js'

export interface RestoreCommandOptions {
  file: string
  restore: RestoreOptions
  /** Whether the start revision is still to be read from the clock. */
  startsAtClock: boolean
  /** Whether to replace the member in an existing data directory. */
  replaces: boolean
  /** Whether to accept other users and roles than the moment of a backup had. */
  yes: boolean
}

export const restoreCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<filename>')
      .option(
        '--data-dir <string>',
        'data directory to create; default: NAME.etcd',
        parseLocalPath,
        '',
      )
      .option(
        '--wal-dir <string>',
        'WAL directory; default: member/wal in --data-dir',
        parseLocalPath,
        '',
      )
      .option('--name <string>', 'name of the member', restoreDefaults.name)
      .option(
        '--initial-cluster <string>',
        'all members of the new cluster: NAME=PEER-URL,...',
        restoreDefaults.initialCluster,
      )
      .option(
        '--initial-cluster-token <string>',
        'token that distinguishes clusters with the same members',
        restoreDefaults.initialClusterToken,
      )
      .option(
        '--initial-advertise-peer-urls <string>',
        'peer URLs of the member, as in --initial-cluster',
        restoreDefaults.initialAdvertisePeerUrls,
      )
      .option(
        '--skip-hash-check',
        'skip the hash check, for a file copied from a data directory',
        false,
      )
      .option('--bump-revision <uint>', 'amount to add to the latest revision', parseUint64, 0n)
      .option('--mark-compacted', 'mark all revisions up to the bumped one as compacted', false)
      .option(
        '--start-revision <revision>',
        'start at this revision, compacted up to it; `clock`: microseconds since 1970',
        parseStartRevision,
      )
      .option('--replace', 'restore into an existing --data-dir, and keep its old files', false)
      .option(...yesFlag)
      .option(
        '--initial-memory-map-size <uint>',
        'accepted and ignored',
        parseUint64,
        memoryMapBytes,
      ),
  options(flags, args): RestoreCommandOptions {
    const file = requireOneArg(args, 'snapshot restore requires exactly one argument')
    const { dataDir, walDir, name, initialCluster, initialClusterToken } = flags
    const { initialAdvertisePeerUrls, skipHashCheck, markCompacted } = flags
    const restore = {
      dataDir,
      walDir,
      name,
      initialCluster,
      initialClusterToken,
      initialAdvertisePeerUrls,
      skipHashCheck,
      markCompacted,
      // A `bumpRevision` that would overflow the revision is rejected later, once the snapshot's
      // last revision is known.
      bumpRevision: Number(flags.bumpRevision),
      // `run` replaces the 0 with the clock's revision.
      startRevision: flags.startRevision === 'clock' ? 0 : flags.startRevision,
    }
    const problem = findBumpProblem(restore)
    if (problem !== undefined) throw new UsageError(problem)
    return {
      file,
      restore,
      startsAtClock: flags.startRevision === 'clock',
      replaces: flags.replace,
      yes: flags.yes,
    }
  },
  async run(ctx, { file, restore: given, startsAtClock, replaces, yes }) {
    const restore = startsAtClock ? withClockRevision(given, ctx.clock.wall()) : given
    // Catch Ctrl-C, so that the partly restored directory is removed before the command exits.
    ctx.catchInterrupts()
    const { files, clock, signal } = ctx
    const log = createEtcdutlLog(ctx)
    const report: RestoreReport = { warnings: [] }
    const restoreNew = (source: string, target: RestoreOptions): Promise<unknown> =>
      withSnapshotFile(ctx, { file: source, restore: target, yes, report }, (snapshot, options) =>
        withSpinner(ctx, `Restoring ${file}`, (showProgress) =>
          restoreSnapshot(snapshot, options, {
            files,
            clock,
            signal,
            ...(log && { log }),
            progress: ({ readBytes, totalBytes }) =>
              showProgress({ doneBytes: readBytes, totalBytes }),
          }),
        ),
      )
    const dataDir = dataDirOf(restore)
    try {
      if (replaces)
        await restoreInPlace(ctx, { file, restore: { ...restore, dataDir } }, restoreNew)
      else await restoreNew(file, restore)
      // The moment that a time or the end of a backup stood for is the result, not a notice.
      if (report.summary !== undefined) ctx.writeStderr(`${report.summary}\n`)
      for (const warning of report.warnings) ctx.warning(warning)
      if (ctx.stderr.isTTY && !log) printResult(ctx, { ...restore, dataDir }, { replaces })
    } catch (error) {
      if (!signal.aborted) throw error
      const options = { code: 'interrupted', cause: error } as const
      throw new CommandError('interrupted, nothing was restored', options)
    }
  },
})

function printResult(
  ctx: CommandContext,
  restore: RestoreOptions & { dataDir: string },
  { replaces }: { replaces: boolean },
): void {
  const { name, dataDir, walDir } = restore
  const wal = walDir ? `, with its WAL in ${absolutePath(walDir)}` : ''
  ctx.writeStderr(`Restored the member ${name} to ${absolutePath(dataDir)}${wal}\n`)
  // A replaced member, or one of several, has a service of its own, which may be etcd.
  if (!replaces && parseInitialMembers(restore).length === 1)
    ctx.hint('to try it with the bundled server', formatStartCommand(restore, dataDir))
}

async function restoreInPlace(
  ctx: CommandContext,
  { file, restore }: { file: string; restore: RestoreOptions & { dataDir: string } },
  restoreNew: (source: string, target: RestoreOptions) => Promise<unknown>,
): Promise<void> {
  const { replaceMember } = await import('../../../data/snapshot/replace/replace.js')
  const { confirmingStopped } = await import('../defrag/offline.js')
  const { files, clock, signal } = ctx
  const keptPaths = await confirmingStopped(ctx, (assumesStopped) =>
    replaceMember(file, restore, { files, clock, signal, assumesStopped, restore: restoreNew }),
  )
  for (const keptPath of keptPaths) ctx.writeStderr(`the old files are kept in ${keptPath}\n`)
}

function parseStartRevision(text: string): number | 'clock' {
  if (text === 'clock') return text
  if (!/^\d{1,20}$/.test(text)) throw new ValueError('must be a revision or `clock`')
  return Number(text)
}

function withClockRevision(restore: RestoreOptions, nowMs: number): RestoreOptions {
  const memberCount = parseInitialMembers(restore).length
  if (memberCount === 1) return { ...restore, startRevision: clockRevisionAt(nowMs) }
  throw new UsageError(
    '--start-revision clock would give each member a different revision; ' +
      adviseStartRevision(0, { nowMs, memberCount }),
  )
}

/**
 * The default of --initial-memory-map-size. etcd memory-maps the file, but tsctl reads it, so the
 * flag is ignored.
 */
const memoryMapBytes = 10n * 1024n ** 3n

/**
 * Calls `work` with the path of a snapshot file and the options for restoring it. If `file` names a
 * moment of a backup, that state is first saved as a temporary snapshot next to the data directory,
 * and `report` is filled in.
 */
async function withSnapshotFile<T>(
  ctx: CommandContext,
  {
    file,
    restore,
    yes,
    report,
  }: Pick<RestoreCommandOptions, 'file' | 'restore' | 'yes'> & { report: RestoreReport },
  work: (file: string, options: RestoreOptions) => Promise<T>,
): Promise<T> {
  const { parseBackupSpec } = await import('../../../data/keyspace/sources/save-source.js')
  const backupSpec = await parseBackupSpec(file, ctx)
  const target = absolutePath(dataDirOf(restore))
  const existingEntries = await ctx.files.list(target).catch(() => [])
  // The restore will reject a non-empty data directory, so do not write a temporary file first.
  if (existingEntries.length > 0) return work(file, restore)
  if (backupSpec === undefined) {
    await rejectContextName(ctx, file)
    return withObjectKeptOpen(ctx, file, () => work(file, restore))
  }
  const tempFile = `${target}.snapshot`
  if (await ctx.files.exists(tempFile)) throw new CommandError(`${tempFile} already exists`)
  const { prepareRestore } = await import('./restore-backup.js')
  try {
    const prepared = await prepareRestore(ctx, backupSpec, { tempFile, restore, yes })
    Object.assign(report, prepared.report)
    return await work(tempFile, prepared.restore)
  } finally {
    await ctx.files.remove(tempFile)
  }
}

/** Throws if `file` does not exist and names a context, as `--from` would accept. */
async function rejectContextName(ctx: CommandContext, file: string): Promise<void> {
  const [, name = file, moment = ''] = /^(.+)(@[^@]*)$/.exec(file) ?? []
  if (parseS3Location(file) !== undefined || (await ctx.files.exists(file).catch(() => true)))
    return
  if (!(await ctx.hasContext(name))) return
  const backup = (await ctx.settingsOf({ context: name })).context?.backupLocation
  const advice = backup
    ? `specify its backup instead: ${backup}${moment}`
    : 'specify a snapshot file or the location of a backup'
  const problem = `${name} is a context, which \`snapshot restore\` does not read`
  throw new CommandError(`${problem}; ${advice}`)
}

/**
 * Keeps an S3 object open during `work`, so that it is downloaded only once. The restore opens it
 * twice (to check it and to read it), and an object is downloaded again unless it is still open.
 */
async function withObjectKeptOpen<T>(
  ctx: CommandContext,
  file: string,
  work: () => Promise<T>,
): Promise<T> {
  if (parseS3Location(file) === undefined) return work()
  const handle = await withSpinner(ctx, `Reading ${file}`, () => ctx.files.open(file, 'read'))
  return work().finally(() => handle.close())
}

/**
 * Returns the command that starts the restored member, with only the flags that differ from the
 * defaults.
 */
function formatStartCommand(restore: RestoreOptions, dataDir: string): string {
  const { name, walDir, initialAdvertisePeerUrls: urls } = restore
  const hasCustomUrls = urls !== restoreDefaults.initialAdvertisePeerUrls
  return formatSuggestedCommand([
    'server',
    ...(name === restoreDefaults.name ? [] : ['--name', name]),
    '--data-dir',
    dataDir,
    ...(walDir ? ['--wal-dir', walDir] : []),
    ...(hasCustomUrls ? ['--initial-advertise-peer-urls', urls, '--listen-peer-urls', urls] : []),
  ])
}
