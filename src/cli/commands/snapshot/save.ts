// snapshot save: stores the server's database as a file, here or in a bucket, or writes it to
// standard output for `-`; with --from what a backup had at a moment.
// The stream, the check of its digest and the file are the business of others; here the words are
// checked and a person is kept informed.
import path from 'node:path'
import { ConnectionError } from '../../../connection/errors.js'
import type { SourceWord } from '../../../data/keyspace/source-word.js'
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
} from '../../framework/context.js'
import { isFatal } from '../../framework/endpoints.js'
import { withSpinner } from '../../framework/progress-line.js'
import { sourceWord } from '../../framework/sources.js'
import { objectNamed, uploaded, uploadedFile } from './upload.js'

export interface SaveOptions {
  file: string
  /** Instead of a server. */
  from?: SourceWord | undefined
}

export const saveCommand = defineCommand({
  words: (command) =>
    command
      .argument('<filename>')
      .option(
        '--from <source>',
        'of a backup (FOLDER@14:05), a stopped member, a file',
        sourceWord,
      ),
  options: ({ from }: { from: SourceWord | undefined }, args) => saveOptions(args, from),
  async run(ctx, { file, from }) {
    if (objectNamed(file) === undefined) await checkPlace(ctx, file)
    if (from !== undefined) {
      const { saveFile } = await import('../../../data/keyspace/saved-file.js')
      const place = objectNamed(file)
      const make = (target: string): Promise<number> => saveFile(target, from, ctx)
      const revision = await (place === undefined ? make(file) : uploadedFile(ctx, place, make))
      return ctx.write(`Snapshot saved at ${file}\nRevision ${revision}\n`)
    }
    const { endpoints } = ctx.globals
    if (endpoints.length !== 1) {
      const found = `not multiple [${endpoints.join(' ')}]`
      throw failure(`snapshot must be requested to one selected node, ${found}`)
    }
    // Ctrl-C ends the stream, and with it what there is of the file.
    ctx.catchInterrupts()
    const saved = await save(ctx, file).catch(async (error: Error) => {
      await ctx.write('') // Fails where standard output has, which ends the command like Ctrl-C.
      if (ctx.signal.aborted) throw failure('interrupted, nothing was saved', error)
      // Bad TLS files, formats and domains are words that make no sense, here as everywhere.
      const isRefused = error instanceof ConnectionError && error.exitCode === 2
      if (isFatal(error) && !isRefused) throw error
      throw failure(streamMessage(error), error)
    })
    const version = saved.version === '' ? '' : `Server version ${saved.version}\n`
    const text = `Snapshot saved at ${file}\n${version}`
    if (file === standardOutput) ctx.warn(text)
    else await ctx.write(text)
  },
})

/** Before all of the data has come for nothing. */
async function checkPlace({ files }: CommandContext, file: string): Promise<void> {
  const there = await files.stat(file).catch(() => undefined)
  if (there === undefined || there.isFile) return
  if (there.isDirectory) {
    // etcdctl's words, for scripts.
    const reason = `rename ${file}.part ${file}: file exists`
    const error = failure(`could not rename ${file}.part to ${file} (${reason})`)
    const name = path.join(file, 'snapshot.db')
    throw Object.assign(error, { hint: `${file} is a folder; name the file in it: ${name}` })
  }
  const advice = `to write into it: snapshot save - > ${file}`
  throw failure(`${file} is no file, and one would take its place; ${advice}`)
}

/** Writes to standard output instead of a file of this name. */
const standardOutput = '-'

export function saveOptions(args: readonly string[], from?: SourceWord): SaveOptions {
  const [file, ...rest] = args
  if (file === undefined || rest.length > 0) {
    throw new UsageError('snapshot save expects one argument <filename>')
  }
  objectNamed(file)
  if (from === undefined) return { file }
  if (file !== standardOutput) return { file, from }
  throw new UsageError('--from needs the name of a file to write')
}

/** Go's client does not look for etcd's own texts in what ends this stream, and says all of it. */
function streamMessage(error: Error): string {
  const { cause } = error
  return error instanceof EtcdError && cause instanceof Error ? cause.message : error.message
}

/** Whatever goes wrong has the same exit code. */
const failure = (message: string, cause?: unknown): CommandError =>
  new CommandError(message, { exitCode: 5, cause })

async function save(ctx: CommandContext, file: string) {
  const { commandTimeoutMs, commandTimeoutGiven } = ctx.globals
  const timeout = commandTimeoutGiven ? { deadlineMs: commandTimeoutMs } : {}
  const connection = await ctx.connect()
  const place = objectNamed(file)
  const isFile = place === undefined && file !== standardOutput
  // A file takes a copy of each piece; others keep it for a while.
  const pieces = connection.snapshot({ signal: ctx.signal, ...timeout, isLent: isFile })
  return withSpinner(ctx, 'Saving a snapshot', (show) => {
    const progress = ({ receivedBytes, remainingBytes }: SaveProgress): void =>
      show({ doneBytes: receivedBytes, totalBytes: receivedBytes + remainingBytes })
    const saveAt = (target: string | SnapshotTarget) =>
      saveSnapshot(pieces, target, { files: ctx.files, progress })
    if (place !== undefined) return uploaded(ctx, place, saveAt)
    return saveAt(isFile ? file : { write: ctx.write })
  })
}
