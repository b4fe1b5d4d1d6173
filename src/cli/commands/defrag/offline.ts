// defrag --data-dir: for a member that does not run, because its disk or its quota is full, for
// instance. etcdctl had it up to 3.5, etcdutl has it since.

import { defragmentMember, type StoppedMemberParts } from '../../../data/snapshot/stopped-member.js'
import { toolLog } from '../../../data/snapshot/tool-log.js'
import { type CommandContext, CommandError, defineCommand } from '../../framework/context.js'
import { type Declaration, ParseError } from '../../framework/parse.js'
import { withSpinner } from '../../framework/progress-line.js'
import { localPath } from '../../framework/values.js'
import { humanSize } from '../../output/numbers.js'

export interface OfflineOptions {
  dataDir: string
  /** Absent: a directory in use is refused at once. */
  timeoutMs?: number
}

export interface OfflineFlags {
  dataDir: string
  /** In milliseconds; 0: as long as it takes. */
  timeout: number
}

export const withDataDir = <Flags>(command: Declaration<Flags>) =>
  command.option('--data-dir <string>', 'directory of a stopped member', localPath, '')

/** Throws a ParseError that names the flags without which etcdutl does nothing. */
export function checkRequired(flags: Readonly<Record<string, string>>): void {
  const missing = Object.keys(flags).filter((name) => flags[name] === '')
  if (missing.length === 0) return
  const names = missing.map((name) => `"${name}"`).join(', ')
  throw new ParseError(`required flag(s) ${names} not set`)
}

export const offlineOptions = ({ dataDir, timeout }: OfflineFlags): Required<OfflineOptions> => ({
  dataDir,
  timeoutMs: timeout === 0 ? Number.POSITIVE_INFINITY : timeout,
})

/** Runs work on the directory with its progress for a person. A signal leaves it as it was. */
export async function atStoppedMember<T>(
  ctx: CommandContext,
  { dataDir, timeoutMs = 0 }: OfflineOptions,
  work: (parts: StoppedMemberParts) => Promise<T>,
): Promise<T> {
  ctx.catchInterrupts()
  const { files, clock, signal } = ctx
  try {
    return await withSpinner(ctx, `Rewriting the database in ${dataDir}`, (progress) =>
      work({ files, clock, signal, timeoutMs, progress }),
    )
  } catch (error) {
    if (!signal.aborted) throw error
    throw new CommandError('interrupted, nothing has changed', { exitCode: 5, cause: error })
  }
}

export async function runOfflineDefrag(ctx: CommandContext, options: OfflineOptions) {
  const { dataDir } = options
  try {
    const { before, after } = await atStoppedMember(ctx, options, (parts) =>
      defragmentMember(dataDir, parts),
    )
    const log = toolLog(ctx)
    if (log === undefined) {
      const sizes = `${humanSize(after)}, before ${humanSize(before)}`
      ctx.warn(`Finished defragmenting etcd data[${dataDir}]: ${sizes}\n`)
    }
    log?.info('finished defragmenting directory', {
      path: `${dataDir}/member/snap/db`,
      'current-db-size-bytes-diff': after - before,
      'current-db-size-bytes': after,
    })
  } catch (error) {
    if (error instanceof CommandError) throw error
    const problem = `Failed to defragment etcd data[${dataDir}] (${(error as Error).message})`
    throw new CommandError(problem, { exitCode: 1, cause: error })
  }
}

export const offlineDefragCommand = defineCommand({
  words: withDataDir,
  options(flags: OfflineFlags) {
    checkRequired({ 'data-dir': flags.dataDir })
    return offlineOptions(flags)
  },
  run: runOfflineDefrag,
})
