// snapshot restore: makes the data directory of a new member from a snapshot file, without a
// server. `tsctl server` or a real etcd starts from it.
import path from 'node:path'
import { bucketPlace } from '../../../data/s3/place.js'
import {
  bumpProblem,
  type RestoreOptions,
  restoreDefaults,
  restoreSnapshot,
} from '../../../data/snapshot/restore.js'
import { toolLog } from '../../../data/snapshot/tool-log.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../../framework/context.js'
import { printedCommand } from '../../framework/printed-command.js'
import { withSpinner } from '../../framework/progress-line.js'
import { localPath, uint64 } from '../../framework/values.js'

export interface RestoreCommandOptions {
  file: string
  restore: RestoreOptions
}

export const restoreCommand = defineCommand({
  words: (command) =>
    command
      .argument('<filename>')
      .option('--data-dir <string>', 'directory to make; default: NAME.etcd', localPath, '')
      .option(
        '--wal-dir <string>',
        'directory for the log; default: member/wal in --data-dir',
        localPath,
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
        'distinguishes clusters with the same members',
        restoreDefaults.initialClusterToken,
      )
      .option(
        '--initial-advertise-peer-urls <string>',
        'peer URLs of the member, as in --initial-cluster',
        restoreDefaults.initialAdvertisePeerUrls,
      )
      .option(
        '--skip-hash-check',
        'for a file copied from a data directory, without a digest',
        false,
      )
      .option('--bump-revision <uint>', 'how much to raise the revision by', uint64, 0n)
      .option('--mark-compacted', 'mark all revisions up to the raised one as compacted', false)
      .option('--initial-memory-map-size <uint>', 'accepted and ignored', uint64, memoryMapBytes),
  options(flags, args): RestoreCommandOptions {
    const [file, ...rest] = args
    if (file === undefined || rest.length > 0) {
      throw new UsageError('snapshot restore requires exactly one argument')
    }
    const { dataDir, walDir, name, initialCluster, initialClusterToken } = flags
    const { initialAdvertisePeerUrls, skipHashCheck, markCompacted } = flags
    const restore = {
      ...{ dataDir, walDir, name, initialCluster, initialClusterToken, initialAdvertisePeerUrls },
      // A sum that no revision can be is refused when the last revision of the file is known.
      ...{ skipHashCheck, markCompacted, bumpRevision: Number(flags.bumpRevision) },
    }
    const problem = bumpProblem(restore)
    if (problem !== undefined) throw new UsageError(problem)
    return { file, restore }
  },
  async run(ctx, { file, restore }) {
    // Ctrl-C removes what was made so far.
    ctx.catchInterrupts()
    const { files, signal } = ctx
    const log = toolLog(ctx)
    try {
      const { dataDir } = await withSpinner(ctx, `Restoring ${file}`, (show) =>
        withFile(ctx, { file, restore }, (snapshot) =>
          restoreSnapshot(snapshot, restore, {
            ...{ files, signal, ...(log && { log }) },
            progress: ({ readBytes, totalBytes }) => show({ doneBytes: readBytes, totalBytes }),
          }),
        ),
      )
      if (ctx.stderr.isTTY && !log) {
        const made = `${file} is restored: member ${restore.name} in ${dataDir}`
        ctx.warn(`${made}\nstart it: ${startLine(restore, dataDir)}\n`)
      }
    } catch (error) {
      if (!signal.aborted) throw error
      const options = { exitCode: 5, cause: error }
      throw new CommandError('interrupted, nothing was restored', options)
    }
  },
})

/** etcd maps the file into memory; here it is read and the flag only accepted. */
const memoryMapBytes = 10n * 1024n ** 3n

/** A moment of a backup becomes a file first, beside the directory that is made of it. */
async function withFile<T>(
  ctx: CommandContext,
  { file, restore: { dataDir, name } }: RestoreCommandOptions,
  work: (file: string) => Promise<T>,
): Promise<T> {
  const { backupWord, saveFile } = await import('../../../data/keyspace/saved-file.js')
  const word = await backupWord(file, ctx)
  const target = path.resolve(dataDir || `${name}.etcd`)
  const names = await ctx.files.list(target).catch(() => [])
  // A directory that is taken is refused before anything is written.
  if (names.length > 0) return work(file)
  if (word === undefined) return fetchedOnce(ctx, file, work)
  const saved = `${target}.snapshot`
  if (await ctx.files.exists(saved)) throw new CommandError(`${saved} exists`, { exitCode: 1 })
  try {
    await saveFile(saved, word, ctx)
    return await work(saved)
  } finally {
    await ctx.files.remove(saved)
  }
}

/** It is checked first, and read then. Only an object that nobody has open is fetched again. */
async function fetchedOnce<T>(
  { files }: CommandContext,
  file: string,
  work: (file: string) => Promise<T>,
): Promise<T> {
  if (bucketPlace(file) === undefined) return work(file)
  const handle = await files.open(file, 'read')
  return work(file).finally(() => handle.close())
}

/** With the flags in which the member differs from what a server is by default. */
function startLine(restore: RestoreOptions, dataDir: string): string {
  const { name, walDir, initialAdvertisePeerUrls: urls } = restore
  const hasOwnUrls = urls !== restoreDefaults.initialAdvertisePeerUrls
  return printedCommand([
    'server',
    ...(name === restoreDefaults.name ? [] : ['--name', name]),
    ...['--data-dir', dataDir],
    ...(walDir ? ['--wal-dir', walDir] : []),
    ...(hasOwnUrls ? ['--initial-advertise-peer-urls', urls, '--listen-peer-urls', urls] : []),
  ])
}
