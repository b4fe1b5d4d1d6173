// This module runs programs that use the client, and the commands `watch --state` and `lock`,
// against a cluster. Each round injects one fault while keys change. It then requires that all of
// them recover by themselves, and checks what they have reported against the records in `records/`.
import { EtcdError } from '../../../../src/sdk/client/client.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { ChaosCluster, type ChaosClusterOptions } from './cluster.js'
import { certificate, password, permission } from './faults/access.js'
import { compaction } from './faults/compaction.js'
import type { Fault, FaultContext } from './faults/fault.js'
import { freeze, kill, learner, removal, restore, shutdown } from './faults/members.js'
import { cut, killWatch, lostResponse } from './faults/network.js'
import { manyWatches, slowLink, slowReader } from './faults/watches.js'
import { LockCommand } from './programs/lock-command.js'
import { ChaosProgram, writePrefix } from './programs/program.js'
import { WatchCommand } from './programs/watch-command.js'
import { appPermission, appUser, Scene } from './scene.js'

export const faults = {
  kill,
  shutdown,
  freeze,
  learner,
  removal,
  restore,
  password,
  permission,
  certificate,
  cut,
  lostResponse,
  killWatch,
  compaction,
  slowReader,
  slowLink,
  manyWatches,
} satisfies Record<string, Fault>

export type FaultName = keyof typeof faults

export interface Round {
  fault: FaultName
  /** The duration of the fault, if it has one. */
  durationMs: number
  /** Whether `tsctl lock` holds the programs' lock when the fault begins, or competes for it. */
  lockCommand?: 'holds' | 'competes' | undefined
  /** Whether `tsctl watch` is started and checked after the fault. Each start takes time. */
  checksWatchCommand: boolean
}

export interface ClientChaosOptions extends ChaosClusterOptions {
  programNames: readonly string[]
  rounds: readonly Round[]
  seed: number
  log?: (line: string) => void
  /** Logs every error and long wait, not only the rounds. */
  isVerbose?: boolean
}

/** This limit only stops hangs. It exceeds that of each wait, whose error says more. */
const roundTimeoutMs = 180_000

type Participants = Pick<FaultContext, 'scene' | 'programs' | 'watchCommand'>

/**
 * Returns how often each fault, effect and error has occurred.
 * @throws Error with the seed, the round, the last events and the members' logs
 */
export async function runClientChaos(options: ClientChaosOptions): Promise<Record<string, number>> {
  const { rounds, seed, log } = options
  await using tempDir = temporaryDir('client-chaos-')
  const { dir } = tempDir
  await using cluster = await ChaosCluster.create(options, dir)
  const scene = new Scene(cluster, dir)
  const { journal } = scene
  if (options.isVerbose) journal.onNote = log
  await using watchCommand = new WatchCommand(scene)
  const programs = options.programNames.map((name) => new ChaosProgram(name, scene))
  const participants = { scene, programs, watchCommand }
  let step = 'the start'
  process.on('unhandledRejection', journal.fail)
  try {
    const version = await startCluster(scene, options)
    log?.(`server version ${version}`)
    await scene.data.writeMarker()
    await Promise.all(programs.map((program) => program.start()))
    await verifyRecovery(participants)
    if (rounds[0]?.checksWatchCommand) await watchCommand.verify()
    for (const [index, round] of rounds.entries()) {
      step = `round ${index + 1} (${round.fault})`
      journal.note(`${step}: ${JSON.stringify(round)}`)
      const startMs = performance.now()
      // Each round has its own generator, because timing decides how many numbers a round draws.
      const random = seededRandom(seed * 1_000_003 + index)
      await limitDuration(runRound(round, { ...participants, random }))
      log?.(`${step}: ${((performance.now() - startMs) / 1000).toFixed(1)} s`)
    }
    return journal.counts
  } catch (cause) {
    const summary = `seed ${seed}, ${step}: ${cause instanceof Error ? cause.message : cause}`
    throw new Error([summary, ...describeState(participants)].join('\n'), { cause })
  } finally {
    await Promise.all(programs.map((program) => program[Symbol.asyncDispose]()))
    process.off('unhandledRejection', journal.fail)
  }
}

/** Starts the members, enables authentication, and returns the server's version. */
async function startCluster(scene: Scene, { program }: ChaosClusterOptions): Promise<string> {
  const { cluster } = scene
  await cluster.start()
  await cluster.call('the users', async ({ auth }, options) => {
    for (const { user, password } of [{ user: 'root', password: 'root' }, appUser]) {
      await auth.userAdd({ name: user, password }, options).catch(ignoreExisting)
      await auth.roleAdd({ name: user }, options).catch(ignoreExisting)
      await auth.userGrantRole({ user, role: user }, options)
    }
    await auth.roleGrantPermission(appPermission, options)
    return auth.authEnable(options)
  })
  const { version } = await cluster.call('the version', (c, call) => c.maintenance.status(call))
  scene.dropsCompactedDeletion = program === 'etcd' && /^3\.[0-5]\./.test(version)
  return version
}

function ignoreExisting(error: unknown): void {
  const codes = ['userAlreadyExist', 'roleAlreadyExist']
  if (!(error instanceof EtcdError && codes.includes(error.code))) throw error
}

async function limitDuration(round: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('the round does not end')), roundTimeoutMs)
  })
  await Promise.race([round, timeout]).finally(() => clearTimeout(timer))
}

async function runRound(round: Round, context: Omit<FaultContext, 'durationMs'>): Promise<void> {
  const { scene } = context
  const fault: Fault = faults[round.fault]
  scene.journal.beginRound(fault.errorCodes ?? [])
  await using command = round.lockCommand && new LockCommand(scene)
  if (round.lockCommand === 'holds') await command?.acquire()
  await fault.inject({ ...context, durationMs: round.durationMs })
  scene.journal.note('the fault has ended')
  scene.journal.count(`fault ${round.fault}`)
  await command?.finish()
  await verifyRecovery(context)
  if (round.checksWatchCommand) await context.watchCommand.verify()
  scene.journal.throwIfViolated()
}

async function verifyRecovery({ scene, programs }: Participants): Promise<void> {
  const sinceMs = performance.now()
  await scene.data.writeMarker()
  const data = await scene.data.verify()
  for (const program of programs) await program.verify({ data, sinceMs })
  scene.locks.check()
  await scene.writes.check(async () => {
    return new Set((await scene.readKeys(writePrefix)).map(({ key }) => key))
  })
}

const describeState = ({ scene, programs, watchCommand }: Participants): string[] => [
  `the last write has revision ${scene.data.revision}, the compaction ${scene.compactedRevision}`,
  ...programs.flatMap(({ reader }) => reader?.describe() ?? []),
  watchCommand.describe(),
  '--- last events',
  ...scene.journal.lines,
  '--- members',
  ...scene.cluster.describe(),
]
