// `defrag --data-dir` defragments the database of a stopped member, for example one whose disk or
// quota is full. etcdctl had this flag up to 3.5; since then it belongs to etcdutl.

import { createEtcdutlLog } from '../../../data/snapshot/etcdutl-log.js'
import {
  defragmentMember,
  type StoppedMemberDeps,
  UnknownUseError,
} from '../../../data/snapshot/member/stopped-member.js'
import { errorMessage } from '../../../platform/error-message.js'
import {
  type CommandContext,
  CommandError,
  CommandExit,
  defineCommand,
  etcdutl,
} from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import { emptyMeans, parseLocalPath } from '../../command-line/arguments/flag-values.js'
import { ParseError } from '../../command-line/arguments/parse.js'
import { humanSize } from '../../output/text/numbers.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'

export interface OfflineOptions {
  dataDir: string
  /**
   * How long to wait for the lock on the data directory. If it is absent, the command fails
   * immediately when the directory is locked.
   */
  timeoutMs?: number
}

export interface OfflineFlags {
  dataDir: string
  /**
   * The value of etcdutl's --timeout: how many milliseconds to wait for the lock on the data
   * directory, where 0 means no limit.
   */
  timeout: number
}

export const declareDataDirFlag = <Flags>(command: ArgsDeclaration<Flags>) =>
  command.option(
    '--data-dir <string>',
    'data directory of a stopped member',
    emptyMeans('not given', parseLocalPath),
    '',
  )

/** Throws etcdutl's error for the required flags whose values are empty. */
export function checkRequiredFlags(flags: Readonly<Record<string, string>>): void {
  const missing = Object.keys(flags).filter((name) => flags[name] === '')
  if (missing.length === 0) return
  const names = missing.map((name) => `"${name}"`).join(', ')
  throw new ParseError(`required flag(s) ${names} not set`)
}

export const parseOfflineOptions = ({
  dataDir,
  timeout,
}: OfflineFlags): Required<OfflineOptions> => ({
  dataDir,
  timeoutMs: timeout === 0 ? Number.POSITIVE_INFINITY : timeout,
})

/**
 * Runs `action` on the data directory of a stopped member while showing progress. A signal aborts
 * the action and leaves the directory unchanged.
 */
export async function withStoppedMember<T>(
  ctx: CommandContext,
  { dataDir, timeoutMs = 0 }: OfflineOptions,
  action: (deps: StoppedMemberDeps) => Promise<T>,
): Promise<T> {
  ctx.catchInterrupts()
  const { files, clock, signal } = ctx
  const keptFiles: string[] = []
  const onDamagedKept = (file: string): void => void keptFiles.push(file)
  const run = (assumesStopped: boolean): Promise<T> =>
    withSpinner(ctx, `Rewriting the database in ${dataDir}`, (progress) =>
      action({ files, clock, signal, timeoutMs, progress, assumesStopped, onDamagedKept }),
    )
  try {
    return await confirmingStopped(ctx, run)
  } catch (error) {
    if (!signal.aborted) throw error
    throw new CommandError('interrupted, nothing was changed', {
      code: 'interrupted',
      cause: error,
    })
  } finally {
    for (const file of keptFiles)
      ctx.writeStderr(`the old database has a damaged meta page, and is kept as ${file}\n`)
  }
}

/** Calls `run`, and calls it again if only the user can tell that the member is stopped. */
export function confirmingStopped<T>(
  ctx: CommandContext,
  run: (assumesStopped: boolean) => Promise<T>,
): Promise<T> {
  return run(ctx.env.TSCTL_ASSUME_STOPPED === '1').catch(async (error) => {
    if (!(error instanceof UnknownUseError)) throw error
    await confirmStopped(ctx, error)
    return run(true)
  })
}

/** Throws unless an interactive user confirms that the member is stopped. */
async function confirmStopped(ctx: CommandContext, { message }: UnknownUseError): Promise<void> {
  if (!ctx.isInteractive) {
    const advice = 'stop etcd, then repeat the command with TSCTL_ASSUME_STOPPED=1'
    throw new CommandError(`${message}: ${advice}`)
  }
  ctx.warning(`Warning: ${message}; a running etcd would lose all later writes`)
  if (!(await ctx.input.confirm('Is etcd stopped?'))) {
    throw new CommandError('nothing was changed', { code: 'conditionNotMet' })
  }
}

export async function runOfflineDefrag(ctx: CommandContext, options: OfflineOptions) {
  const { dataDir } = options
  try {
    const { before, after } = await withStoppedMember(ctx, options, (deps) =>
      defragmentMember(dataDir, deps),
    )
    const log = createEtcdutlLog(ctx)
    // etcdctl prints nothing here, so scripts get no output.
    if (ctx.program === 'tsctl' && ctx.out.isTerminal) {
      const sizes = `from ${humanSize(before)} to ${humanSize(after)}`
      await ctx.out.write(`Finished defragmenting etcd data[${dataDir}]: ${sizes}\n`)
    }
    log?.info('finished defragmenting directory', {
      path: `${dataDir}/member/snap/db`,
      'current-db-size-bytes-diff': after - before,
      'current-db-size-bytes': after,
    })
  } catch (error) {
    if (error instanceof CommandError || error instanceof CommandExit) throw error
    const message = `Failed to defragment etcd data[${dataDir}] (${errorMessage(error)})`
    throw new CommandError(message, { cause: error })
  }
}

export const offlineDefragCommand = defineCommand({
  origin: etcdutl('data-dir'),
  declareArgs: declareDataDirFlag,
  options(flags: OfflineFlags) {
    checkRequiredFlags({ 'data-dir': flags.dataDir })
    return parseOfflineOptions(flags)
  },
  run: runOfflineDefrag,
})
