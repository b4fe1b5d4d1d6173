// `tsctl snapshot restore` creates the data directory of a new member from a snapshot file, without
// contacting a server. Both `tsctl server` and etcd can start from the result.

import path from 'node:path'
import { FolderClaim, isClaimEntry } from '../../../data/claim/folder-claim.js'
import type { MomentSpec } from '../../../data/keyspace/backups/backup-moment.js'
import type { OldMember } from '../../../data/recovery/replace/old-member.js'
import { parseS3Location } from '../../../data/s3/location.js'
import { createEtcdutlLog } from '../../../data/snapshot/etcdutl-log.js'
import { findMemberFolder, hasDatabase } from '../../../data/snapshot/member/member-folder.js'
import {
  dataDirOf,
  findBumpProblem,
  parseInitialMembers,
  type RestoreOptions,
  restoreDefaults,
  restoreSnapshot,
} from '../../../data/snapshot/member/restore.js'
import { adviseStartRevision } from '../../../data/snapshot/member/start-revision.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import {
  type CommandContext,
  CommandError,
  type CommandLine,
  defineCommand,
  etcdutl,
  UsageError,
} from '../../command.js'
import type { ArgsDeclaration, FlagsOf } from '../../command-line/arguments/declaration.js'
import { emptyValueError } from '../../command-line/arguments/declaration.js'
import {
  anyText,
  emptyMeans,
  parseLocalPath,
  parseUint64,
  ValueError,
} from '../../command-line/arguments/flag-values.js'
import { requireOneArg } from '../../command-line/arguments/text-argument.js'
import {
  formatSuggestedCommand,
  quoteForLocalShell,
} from '../../runtime/suggested/suggested-command.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'
import { yesFlag } from './confirm-users.js'
import { checkLaggingDatabase } from './lagging-database.js'
import type { RestoreReport } from './restore-backup.js'

interface RestoreCommandOptions extends Pick<CommandLine, 'argv' | 'explicitFlags'> {
  file: string
  restore: RestoreOptions
  /** Whether the start revision is still to be read from the clock. */
  startsAtClock: boolean
  /** Whether to replace the member in an existing data directory. */
  replaces: boolean
  /** Whether to restore beside a member in a subfolder of the data directory. */
  force: boolean
  /** Whether to accept other users and roles than the moment of a backup had. */
  yes: boolean
}

/**
 * The default of --initial-memory-map-size. etcd memory-maps the file, but tsctl reads it, so the
 * flag is ignored.
 */
const memoryMapBytes = 10n * 1024n ** 3n

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('<filename>', 'path')
    .option(
      '--data-dir <string>',
      'data directory to create; default: NAME.etcd',
      emptyMeans('not given', parseLocalPath),
      '',
    )
    .option(
      '--wal-dir <string>',
      'WAL directory; default: member/wal in --data-dir',
      emptyMeans('not given', parseLocalPath),
      '',
    )
    .option('--name <string>', 'name of the member', restoreDefaults.name)
    .option(
      '--initial-cluster <string>',
      'all members of the new cluster: NAME=PEER-URL,...; --replace keeps the old ones by default',
      restoreDefaults.initialCluster,
    )
    .option(
      '--initial-cluster-token <string>',
      'token that distinguishes clusters with the same members',
      anyText,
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
      'start at this revision and compact up to it; `clock` derives it from the current time',
      parseStartRevision,
    )
    .option('--replace', 'restore into an existing --data-dir, and keep its old files', false)
    .option('--force', 'with --replace: continue even if a subfolder has a member', false)
    .needs('force', 'replace')
    .option(...yesFlag)
    .option('--initial-memory-map-size <uint>', 'accepted and ignored', parseUint64, memoryMapBytes)

export const restoreCommand = defineCommand({
  origin: etcdutl(
    ...['data-dir', 'wal-dir', 'name', 'initial-cluster', 'initial-cluster-token'],
    ...['initial-advertise-peer-urls', 'skip-hash-check', 'bump-revision'],
    ...['mark-compacted', 'initial-memory-map-size'],
  ),
  declareArgs: declareFlags,
  options: parseRestoreOptions,
  extraArgAdvice: 'pass a directory with --data-dir',
  async run(ctx, { file, restore: given, startsAtClock, replaces, force, yes, ...line }) {
    const { parseBackupSpec } = await import('../../../data/keyspace/sources/save-source.js')
    const backupSpec = await parseBackupSpec(file, ctx)
    // The folder of a continuous backup can be restored, whatever else it holds.
    if (backupSpec === undefined) {
      const { refuseRotatedFolder } = await import('./keep/find-snapshots.js')
      await refuseRotatedFolder(ctx, file, line.argv)
    }
    const restore = startsAtClock
      ? withClockRevision(given, { nowMs: ctx.clock.wall(), replaces })
      : given
    if (replaces) {
      await checkMemberFolder(ctx, restore)
      if (!force) await refuseNestedMembers(ctx, dataDirOf(restore))
    }
    // A warning precedes the restore, because scripts read the last line of etcdutl's log.
    const missingDigestHint = await checkLaggingDatabase(ctx, file, { restore, replaces })
    // Catch Ctrl-C, so that the partly restored directory is removed before the command exits.
    ctx.catchInterrupts()
    const job = { file, backupSpec, restore, yes, missingDigestHint, title: `Restoring ${file}` }
    try {
      const { restored, report } = replaces
        ? await restoreInPlace(ctx, job, line)
        : { restored: restore, report: await restoreNewMember(ctx, job) }
      if (report !== undefined) printReport(ctx, report)
      if (ctx.stderr.isTTY && !createEtcdutlLog(ctx)) printResult(ctx, restored, { replaces })
    } catch (cause) {
      if (!ctx.signal.aborted) throw cause
      throw new CommandError('interrupted, nothing was restored', { code: 'interrupted', cause })
    }
  },
})

function parseRestoreOptions(
  flags: FlagsOf<typeof declareFlags>,
  args: readonly string[],
  { values, argv, explicitFlags }: CommandLine,
): RestoreCommandOptions {
  const file = requireOneArg(args, 'snapshot restore requires exactly one argument')
  // etcdutl reads an empty directory as NAME.etcd, but never replaces what is there.
  if (flags.replace && values.dataDir === '') throw emptyValueError('data-dir')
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
    force: flags.force,
    yes: flags.yes,
    argv,
    explicitFlags,
  }
}

function parseStartRevision(text: string): number | 'clock' {
  if (text === 'clock') return text
  if (!/^\d{1,20}$/.test(text)) throw new ValueError('must be a revision or `clock`')
  return Number(text)
}

function withClockRevision(
  restore: RestoreOptions,
  { nowMs, replaces }: { nowMs: number; replaces: boolean },
): RestoreOptions {
  // The clock is the default of a restore in place, whose members may not be known yet.
  if (replaces) return { ...restore, startRevision: undefined }
  const memberCount = parseInitialMembers(restore).length
  if (memberCount === 1) return { ...restore, startRevision: { nowMs, highestKnownRevision: 0 } }
  throw new UsageError(
    '--start-revision clock would give each member a different revision; ' +
      adviseStartRevision(0, { nowMs, memberCount }),
  )
}

/**
 * A restore into DATA/member would create DATA/member/member, which no server reads. The contents
 * of the folder decide, because a data directory may itself be called `member`. If the inner
 * member exists, a server may use it, so the command only warns, also under --strict, unless a
 * server is running on the outer one.
 */
async function checkMemberFolder(ctx: CommandContext, restore: RestoreOptions): Promise<void> {
  const dir = dataDirOf(restore)
  const folder = await findMemberFolder(dir, restore, ctx.files)
  if (folder?.dataDir === undefined) return
  const problem = `data-dir "${dir}" is the folder "member" of a data directory`
  const advice = `to replace that member, specify --data-dir ${quoteForLocalShell(folder.dataDir)}`
  const { isInUse } = await import('../../../data/recovery/replace/nested-members.js')
  const deps = { files: ctx.files, clock: ctx.clock }
  if (
    !(await hasDatabase(path.join(dir, 'member'), ctx.files)) ||
    (await isInUse(folder.dataDir, deps))
  )
    throw new CommandError(`${problem}, so nothing was restored; ${advice}`)
  const effect = `a server that uses ${folder.dataDir} will not see the restored data`
  ctx.warning(`Warning: ${problem}, so ${effect}; ${advice}`)
}

/**
 * Throws if `dataDir` seems to be the parent of the real data directory. A member of its own does
 * not disprove that, because it may come from an earlier restore with the same mistake.
 */
async function refuseNestedMembers(ctx: CommandContext, dataDir: string): Promise<void> {
  const { findNestedMembers } = await import('../../../data/recovery/replace/nested-members.js')
  const nested = await findNestedMembers(dataDir, ctx.files)
  if (nested.length === 0) return
  const choices = nested.map((dir) => `--data-dir ${quoteForLocalShell(dir)}`).join(' or ')
  throw new CommandError(
    `data-dir "${dataDir}" has a member in a subfolder, which would keep its old data; ` +
      `look up the server's own --data-dir: if it is "${dataDir}", add --force; ` +
      `if it is a subfolder, specify ${choices}`,
  )
}

interface RestoreJob extends Pick<RestoreCommandOptions, 'file' | 'restore' | 'yes'> {
  /** The title of the progress bar. It names the user's argument, even if `file` is another. */
  title: string
  /** The moment of a continuous backup that the user's argument names, if it names one. */
  backupSpec: MomentSpec | undefined
  missingDigestHint: string | undefined
}

/** Restores into an existing data directory, whose old files are kept. */
async function restoreInPlace(
  ctx: CommandContext,
  job: RestoreJob,
  { explicitFlags }: Pick<CommandLine, 'explicitFlags'>,
): Promise<{ restored: RestoreOptions; report: RestoreReport | undefined }> {
  const { replaceMember } = await import('../../../data/recovery/replace/replace.js')
  const { confirmingStopped } = await import('../defrag/offline.js')
  const { completeOptions } = await import('./restore-members.js')
  const { files, clock, signal } = ctx
  const given = { ...job.restore, dataDir: dataDirOf(job.restore) }
  let restored: RestoreOptions = given
  let report: RestoreReport | undefined
  function chooseOptions(old: OldMember): RestoreOptions {
    restored = completeOptions(ctx, given, { old, explicitFlags })
    return restored
  }
  async function restore(file: string, newOptions: RestoreOptions): Promise<void> {
    report = await restoreNewMember(ctx, { ...job, file, restore: newOptions })
  }
  const deps = { files, clock, signal, chooseOptions, restore }
  const keptPaths = await confirmingStopped(ctx, (assumesStopped) =>
    replaceMember(job.file, given, { ...deps, assumesStopped }),
  )
  for (const keptPath of keptPaths) ctx.writeStderr(`the old files are kept in ${keptPath}\n`)
  return { restored, report }
}

/** Restores into a new data directory. There is a report only for a moment of a backup. */
async function restoreNewMember(
  ctx: CommandContext,
  job: RestoreJob,
): Promise<RestoreReport | undefined> {
  const { backupSpec } = job
  const existingEntries = await ctx.files.list(absolutePath(dataDirOf(job.restore))).catch(() => [])
  // The restore will reject a non-empty data directory, so do not write a temporary file first.
  if (!existingEntries.every(isClaimEntry)) await restoreFile(ctx, job)
  else if (backupSpec !== undefined) return restoreMoment(ctx, backupSpec, job)
  else if (parseS3Location(job.file) !== undefined) await restoreObject(ctx, job)
  else {
    await rejectContextName(ctx, job.file)
    await restoreFile(ctx, job)
  }
  return undefined
}

/** Restores a moment of a backup through a temporary snapshot next to the data directory. */
async function restoreMoment(
  ctx: CommandContext,
  spec: MomentSpec,
  job: RestoreJob,
): Promise<RestoreReport> {
  // The claim is never committed. It lends its temporary folder, which no other run then uses.
  const name = `${absolutePath(dataDirOf(job.restore))}.snapshot`
  if (await ctx.files.exists(name)) throw new CommandError(`${name} already exists`)
  await using claim = await FolderClaim.acquire(name, { files: ctx.files })
  const tempFile = path.join(claim.tempPath, 'snapshot.db')
  const { prepareRestore } = await import('./restore-backup.js')
  const { restore, report } = await prepareRestore(ctx, spec, { ...job, tempFile })
  await restoreFile(ctx, { ...job, file: tempFile, restore })
  return report
}

/**
 * Keeps an S3 object open during the restore, so that it is downloaded only once. The restore opens
 * it twice (to check it and to read it), and an object is downloaded again unless it is still open.
 */
async function restoreObject(ctx: CommandContext, job: RestoreJob): Promise<void> {
  const { file } = job
  const handle = await withSpinner(ctx, `Reading ${file}`, () => ctx.files.open(file, 'read'))
  await restoreFile(ctx, job).finally(() => handle.close())
}

async function restoreFile(
  ctx: CommandContext,
  { file, restore, title, missingDigestHint }: RestoreJob,
): Promise<void> {
  const { files, clock, signal } = ctx
  const log = createEtcdutlLog(ctx)
  await withSpinner(ctx, title, (showProgress) =>
    restoreSnapshot(file, restore, {
      files,
      clock,
      signal,
      missingDigestHint,
      ...(log && { log }),
      progress: ({ readBytes, totalBytes }) => showProgress({ doneBytes: readBytes, totalBytes }),
    }),
  )
}

/** Throws if `file` does not exist and names a context, as `--from` would accept. */
async function rejectContextName(ctx: CommandContext, file: string): Promise<void> {
  const [, name = file, moment = ''] = /^(.+)(@[^@]*)$/.exec(file) ?? []
  if (await ctx.files.exists(file).catch(() => true)) return
  if (!(await ctx.hasContext(name))) return
  const backup = (await ctx.settingsOf({ context: name })).context?.backupLocation
  const advice = backup
    ? `specify its backup instead: ${backup}${moment}`
    : 'specify a snapshot file or the location of a backup'
  const problem = `${name} is a context, which \`snapshot restore\` does not read`
  throw new CommandError(`${problem}; ${advice}`)
}

function printReport(ctx: CommandContext, { summary, warnings }: RestoreReport): void {
  // The moment that a time or the end of a backup stood for is the result, not a notice.
  ctx.writeStderr(`${summary}\n`)
  for (const warning of warnings) ctx.warning(warning)
}

function printResult(
  ctx: CommandContext,
  restore: RestoreOptions,
  { replaces }: { replaces: boolean },
): void {
  const { name, walDir } = restore
  const dataDir = dataDirOf(restore)
  const wal = walDir ? `, with its WAL in ${absolutePath(walDir)}` : ''
  ctx.writeStderr(`Restored the member ${name} to ${absolutePath(dataDir)}${wal}\n`)
  // A replaced member, or one of several, has a service of its own, which may be etcd.
  if (!replaces && parseInitialMembers(restore).length === 1)
    ctx.hint('to try it with the bundled server', formatStartCommand(restore, dataDir))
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
