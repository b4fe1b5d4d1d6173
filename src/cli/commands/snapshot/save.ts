// snapshot save: stores the server's database as a file, here or in a bucket, or writes it to
// standard output for `-`; with --from what a backup had at a moment.
// The stream, the check of its digest and the file are the business of others; here the words are
// checked and a person is kept informed.
import path from 'node:path'
import { ConnectionError } from '../../../connection/errors.js'
import type { SourceSpec } from '../../../data/keyspace/source-spec.js'
import {
  type SaveProgress,
  type SnapshotTarget,
  saveSnapshot,
} from '../../../data/snapshot/save.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../../framework/command.js'
import { isFatal } from '../../framework/endpoints.js'
import { withSpinner } from '../../framework/progress-line.js'
import { parseSourceFlag } from '../../framework/sources.js'
import { parseObjectLocation, uploadViaTempFile, withUpload } from './upload.js'

export interface SaveOptions {
  file: string
  /** Instead of a server. */
  from?: SourceSpec | undefined
}

export const saveCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<filename>')
      .option(
        '--from <source>',
        'of a backup (FOLDER@14:05), a stopped member, a file',
        parseSourceFlag,
      ),
  options: ({ from }: { from: SourceSpec | undefined }, args) => saveOptions(args, from),
  async run(ctx, { file, from }) {
    if (parseObjectLocation(file) === undefined) await checkTargetPath(ctx, file)
    if (from !== undefined) {
      const { saveSourceAsSnapshot } = await import('../../../data/keyspace/save-source.js')
      const s3Location = parseObjectLocation(file)
      const writeSnapshot = (target: string): Promise<number> =>
        saveSourceAsSnapshot(target, from, ctx)
      const revision = await (s3Location === undefined
        ? writeSnapshot(file)
        : uploadViaTempFile(ctx, s3Location, writeSnapshot))
      return ctx.write(`Snapshot saved at ${file}\nRevision ${revision}\n`)
    }
    const { endpoints } = ctx.globals
    if (endpoints.length !== 1) {
      const detail = `not multiple [${endpoints.join(' ')}]`
      throw saveError(`snapshot must be requested to one selected node, ${detail}`)
    }
    // Ctrl-C ends the stream, and with it what there is of the file.
    ctx.catchInterrupts()
    const result = await save(ctx, file).catch(async (error: Error) => {
      await ctx.write('') // Fails where standard output has, which ends the command like Ctrl-C.
      if (ctx.signal.aborted) throw saveError('interrupted, nothing was saved', error)
      // Bad TLS files, formats and domains are words that make no sense, here as everywhere.
      const isConnectionFailure = error instanceof ConnectionError && error.exitCode === 2
      if (isFatal(error) && !isConnectionFailure) throw error
      throw saveError(streamErrorMessage(error), error)
    })
    const version = result.version === '' ? '' : `Server version ${result.version}\n`
    const text = `Snapshot saved at ${file}\n${version}`
    if (file === standardOutput) ctx.warn(text)
    else await ctx.write(text)
  },
})

/** Before all of the data has come for nothing. */
async function checkTargetPath({ files }: CommandContext, file: string): Promise<void> {
  const stats = await files.stat(file).catch(() => undefined)
  if (stats === undefined || stats.isFile) return
  if (stats.isDirectory) {
    // etcdctl's words, for scripts.
    const reason = `rename ${file}.part ${file}: file exists`
    const error = saveError(`could not rename ${file}.part to ${file} (${reason})`)
    const name = path.join(file, 'snapshot.db')
    throw Object.assign(error, { hint: `${file} is a folder; name the file in it: ${name}` })
  }
  const hint = `to write into it: snapshot save - > ${file}`
  throw saveError(`${file} is no file, and one would take its place; ${hint}`)
}

/** Writes to standard output instead of a file of this name. */
const standardOutput = '-'

export function saveOptions(args: readonly string[], from?: SourceSpec): SaveOptions {
  const [file, ...rest] = args
  if (file === undefined || rest.length > 0) {
    throw new UsageError('snapshot save expects one argument <filename>')
  }
  parseObjectLocation(file)
  if (from === undefined) return { file }
  if (file !== standardOutput) return { file, from }
  throw new UsageError('--from needs the name of a file to write')
}

/** Go's client does not look for etcd's own texts in what ends this stream, and says all of it. */
function streamErrorMessage(error: Error): string {
  const { cause } = error
  return error instanceof EtcdError && cause instanceof Error ? cause.message : error.message
}

/** Whatever goes wrong has the same exit code. */
const saveError = (message: string, cause?: unknown): CommandError =>
  new CommandError(message, { exitCode: 5, cause })

async function save(ctx: CommandContext, file: string) {
  const { commandTimeoutMs, isCommandTimeoutSet } = ctx.globals
  const timeout = isCommandTimeoutSet ? { deadlineMs: commandTimeoutMs } : {}
  const connection = await ctx.connect()
  const s3Location = parseObjectLocation(file)
  const isFile = s3Location === undefined && file !== standardOutput
  // A file takes a copy of each piece; others keep it for a while.
  const chunks = connection.snapshot({ signal: ctx.signal, ...timeout, isLent: isFile })
  return withSpinner(ctx, 'Saving a snapshot', (showProgress) => {
    const progress = ({ receivedBytes, remainingBytes }: SaveProgress): void =>
      showProgress({ doneBytes: receivedBytes, totalBytes: receivedBytes + remainingBytes })
    const saveTo = (target: string | SnapshotTarget) =>
      saveSnapshot(chunks, target, { files: ctx.files, progress })
    if (s3Location !== undefined) return withUpload(ctx, s3Location, saveTo)
    return saveTo(isFile ? file : { write: ctx.write })
  })
}
