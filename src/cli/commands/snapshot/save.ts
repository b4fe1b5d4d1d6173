// `tsctl snapshot save` stores a snapshot of the server's database in a local file or an S3 bucket,
// or writes it to standard output (`-`). With --from, it builds the snapshot from another source,
// such as a point in time of a backup. This module validates the arguments and shows progress;
// `saveSnapshot` receives the stream, verifies its digest and writes the file.

import type { Connection } from '../../../connection/connect.js'
import { resolveTarget, type Target } from '../../../data/claim/target.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { parseS3Location } from '../../../data/s3/location.js'
import type { SalvageSource } from '../../../data/salvage/source-paths.js'
import { checkSnapshotTarget, toSnapshotError } from '../../../data/snapshot/file/part-file.js'
import {
  type SaveProgress,
  type SnapshotTarget,
  saveSnapshot,
} from '../../../data/snapshot/file/save.js'
import { cancelableFiles } from '../../../platform/files/cancelable-files.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  etcdctl,
  UsageError,
} from '../../command.js'
import type { ArgsDeclaration, FlagsOf } from '../../command-line/arguments/declaration.js'
import { parseChoice, parseWholeNumber, textOf } from '../../command-line/arguments/flag-values.js'
import { requireOneArg } from '../../command-line/arguments/text-argument.js'
import { originOf } from '../../command-line/flags/settings.js'
import { resolveStoredLocation } from '../../runtime/sources/location.js'
import { parseSourceFlag, printNotices } from '../../runtime/sources/sources.js'
import {
  aboveProgress,
  withoutProgress,
  withSpinner,
} from '../../runtime/terminal/progress-line.js'
import { reportOutages } from '../../runtime/waiting-notice.js'
import { confirmOtherUsers, yesFlag } from './confirm-users.js'
import { LeaderCheck } from './leader-check.js'
import { rethrowAsNotSaved, saveError } from './save-error.js'
import { parseObjectLocation, withUpload, writeOrUpload } from './upload.js'

type SaveOptions = { file: string; ifAbsent: boolean } & (
  | { mode: 'plain'; needsLeader: boolean }
  // `file` is a folder.
  | { mode: 'rotate'; keep: number }
  // `yes` accepts other users and roles than the moment of a backup had.
  | { mode: 'source'; from: SourceSpec; yes: boolean }
  | { mode: 'salvage'; damaged: SalvageSource }
)

/** The file name that means standard output. */
const standardOutput = '-'

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('<filename>', 'path')
    .option(
      '--from <source>',
      'read from a backup (FOLDER@14:05), the data directory of a stopped member, or a snapshot',
      parseSourceFlag,
    )
    .option('--salvage', 'with --from, recover a damaged data directory or snapshot', false)
    .option(
      '--wal-dir <dir>',
      'with --salvage, a WAL outside the data directory, or one that continues the snapshot',
      textOf('path'),
    )
    .needs('wal-dir', 'salvage')
    .option(
      '--include-uncommitted',
      'with --salvage, also apply the WAL entries that the member does not know to be committed',
      false,
    )
    .needs('include-uncommitted', 'salvage')
    .option('--if-absent', 'save only if the file does not exist; else exit with code 7', false)
    .option(
      '--keep <count>',
      "save into a folder, verify, and keep only this many of the cluster's snapshots there",
      parseWholeNumber,
    )
    .option(
      '--consistency <string>',
      'l exits with code 7 if the member has no leader; s accepts its possibly outdated data',
      parseChoice(['l', 's']),
      'l',
    )
    .option(...yesFlag)
    .needs('yes', 'from')
    .conflicts('keep', ['from', 'if-absent'])
    .conflicts('consistency', ['keep', 'from'])

export const saveCommand = defineCommand({
  origin: etcdctl(),
  declareArgs: declareFlags,
  options: parseSaveOptions,
  printsData: ({ file }) => file === standardOutput,
  async run(ctx, options) {
    if (options.mode === 'rotate') return saveIntoFolder(ctx, options.file, options.keep)
    await checkTarget(ctx, options)
    if (options.mode === 'plain') return saveFromServer(ctx, options)
    if (options.mode === 'source') return saveFromSource(ctx, options.file, options)
    const { runSalvage } = await import('./salvage.js')
    return runSalvage(ctx, options.file, options.damaged)
  },
})

async function saveIntoFolder(ctx: CommandContext, location: string, keep: number): Promise<void> {
  const { saveAndRotate } = await import('./keep/rotate.js')
  const { openSender } = await import('./keep/sender.js')
  ctx.catchInterrupts()
  await saveAndRotate(ctx, { location, keep, openSender: () => openSender(ctx) })
}

async function saveFromServer(
  ctx: CommandContext,
  { file, needsLeader }: SaveOptions & { mode: 'plain' },
): Promise<void> {
  const { endpoints } = ctx.globals
  const isFromContext = originOf('endpoints', ctx.settings) === 'context'
  const mayChoose = isFromContext || (!ctx.isDropIn && endpoints.length > 1)
  if (endpoints.length !== 1 && !mayChoose) {
    const detail = `not multiple [${endpoints.join(' ')}]`
    throw saveError(`snapshot must be requested to one selected node, ${detail}`)
  }
  // Catch Ctrl-C, so that the stream is canceled and the partial file is removed before the
  // command exits.
  ctx.catchInterrupts()
  const leaderCheck = needsLeader && !ctx.isDropIn ? new LeaderCheck(ctx) : undefined
  const result = await download(ctx, file, leaderCheck).catch(rethrowAsNotSaved(ctx))
  const version = result.version === '' ? '' : `Server version ${result.version}\n`
  const text = `Snapshot saved at ${file}\n${version}`
  if (file === standardOutput) ctx.writeStderr(text)
  else await ctx.out.write(text)
  await leaderCheck?.throwIfLeaderless()
}

async function download(ctx: CommandContext, file: string, leaderCheck: LeaderCheck | undefined) {
  const timeout = ctx.globals.isCommandTimeoutSet ? ctx.commandTimeout() : {}
  const connection = await connectToOneMember(ctx)
  const s3Location = parseObjectLocation(file)
  const isFile = s3Location === undefined && file !== standardOutput
  // `isLent` lets the stream reuse a chunk's buffer for the next chunk. That is safe for a file,
  // because writing copies the data. Standard output and an S3 upload keep a reference to each
  // chunk for a while.
  const stream = connection.snapshot({ signal: ctx.signal, ...timeout, isLent: isFile })
  const chunks = leaderCheck?.observe(connection, stream) ?? stream
  // The reader of a pipe does not print a snapshot, so only a terminal would mix it with progress.
  const progressDeps = file === standardOutput && ctx.out.isTerminal ? withoutProgress(ctx) : ctx
  const warning = aboveProgress(progressDeps, ctx.warning)
  const hint = aboveProgress(progressDeps, ctx.hint)
  // As in etcdctl, the wait for the member has no limit unless --command-timeout is given.
  using _outages = reportOutages({ clock: ctx.clock, warning, hint }, connection)
  return await withSpinner(progressDeps, 'Saving a snapshot', (showProgress) => {
    const progress = ({ receivedBytes, remainingBytes }: SaveProgress): void =>
      showProgress({ doneBytes: receivedBytes, totalBytes: receivedBytes + remainingBytes })
    const saveTo = (target: string | SnapshotTarget) =>
      saveSnapshot(chunks, target, { files: ctx.files, progress })
    if (s3Location !== undefined) return withUpload(ctx, s3Location, saveTo)
    return saveTo(isFile ? file : { write: ctx.out.write })
  })
}

function parseSaveOptions(
  flags: FlagsOf<typeof declareFlags>,
  args: readonly string[],
): SaveOptions {
  const { from, yes, ifAbsent, salvage, walDir, includeUncommitted: includesUncommitted } = flags
  if (ifAbsent && args[0] === standardOutput) throw new UsageError('--if-absent needs a file')
  const damaged = salvage
    ? { path: parseSalvagePath(from), walDir, includesUncommitted }
    : undefined
  const file = requireOneArg(args, 'snapshot save expects one argument <filename>')
  if (flags.keep !== undefined) {
    if (flags.keep < 1) throw new UsageError('--keep must be at least 1')
    if (file === standardOutput) throw new UsageError('--keep needs a folder')
    parseS3Location(file) // This only validates.
    return { mode: 'rotate', file, ifAbsent, keep: flags.keep }
  }
  parseObjectLocation(file) // This only validates.
  if (from !== undefined && file === standardOutput) {
    throw new UsageError('with --from, the snapshot cannot go to standard output; specify a file')
  }
  const needsLeader = flags.consistency === 'l'
  if (from === undefined) return { mode: 'plain', file, ifAbsent, needsLeader }
  if (damaged !== undefined) return { mode: 'salvage', file, ifAbsent, damaged }
  return { mode: 'source', file, ifAbsent, from, yes }
}

function parseSalvagePath(from: SourceSpec | undefined): string {
  if (from?.kind !== 'path' || isBucketPath(from.path)) {
    throw new UsageError('--salvage needs --from with a local data directory or snapshot file')
  }
  if ((from.revision ?? from.time ?? from.history) === undefined) return from.path
  throw new UsageError(
    '--salvage recovers the newest state, so --from cannot name a revision or time',
  )
}

/** Rejects an unusable target before any data is downloaded, and warns of a misleading name. */
async function checkTarget(ctx: CommandContext, { file, ifAbsent }: SaveOptions): Promise<void> {
  const isFile = parseObjectLocation(file) === undefined && file !== standardOutput
  const target = isFile ? await resolveFile(ctx, file) : undefined
  if (ifAbsent && (await ctx.files.exists(file))) {
    const problem = `nothing saved: ${file} already exists`
    const advice = 'if it is from an earlier run of this command, continue with that file'
    throw new CommandError(`${problem}; ${advice}`, { code: 'conditionNotMet' })
  }
  if (target?.isLink) {
    const problem = `${file} is a link, and the snapshot replaces the link itself`
    ctx.mistake(`${problem}; to write the file behind it, specify ${target.path}`)
  }
  if (/\.(gz|tgz|zip|zst|xz|bz2)$/i.test(file)) {
    const problem = `${file} is not compressed, despite its name`
    const command = 'snapshot save - | gzip > FILE'
    ctx.mistake(`${problem}; to compress a snapshot, use`, { command })
  }
}

const resolveFile = ({ files }: CommandContext, file: string): Promise<Target> =>
  resolveTarget(file, 'file', { files }).catch((cause: unknown) => {
    const { message, hint } = toSnapshotError(file, 'open', cause)
    throw new CommandError(message, { code: 'interrupted', cause, hint })
  })

async function saveFromSource(
  ctx: CommandContext,
  file: string,
  { from, yes }: { from: SourceSpec; yes: boolean },
): Promise<void> {
  const { saveSourceAsSnapshot } = await import('../../../data/keyspace/sources/save-source.js')
  const { listSourcePaths } = await import('../../../data/keyspace/sources/source-files.js')
  const spec = await resolveStoredLocation(ctx, from)
  const { files, clock, openBucket } = ctx
  // Catch Ctrl-C, so that the command exits with 5 as it does without --from.
  ctx.catchInterrupts()
  const revision = await writeOrUpload(ctx, file, async (target) => {
    const sources = await listSourcePaths(spec, { target, files })
    await checkSnapshotTarget(target, { files, sources })
    const deps = { files: cancelableFiles(ctx), clock, openBucket, signal: ctx.signal }
    const saved = await saveSourceAsSnapshot(target, spec, deps, {
      confirmUsers: (warnings) => confirmOtherUsers(ctx, warnings, { yes }),
    })
    printNotices(ctx, saved.notices)
    return saved.revision
  }).catch((error: unknown) => {
    throw ctx.signal.aborted ? saveError('interrupted, nothing was saved', error) : error
  })
  await ctx.out.write(`Snapshot saved at ${file}\nRevision ${revision}\n`)
}

async function connectToOneMember(ctx: CommandContext): Promise<Connection> {
  if (ctx.globals.endpoints.length === 1) return ctx.connect()
  const { chooseHealthyEndpoint } = await import('./choose-endpoint.js')
  return ctx.connect({ endpoints: [await chooseHealthyEndpoint(ctx)] })
}
