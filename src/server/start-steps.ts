// This module takes a member through the three steps of its start:
//
//     acquire   loads the TLS files and keys, locks the data directory, and binds every port
//     read      reads and checks the WAL, the snapshot and the database, or queries the peers
//     write     creates, repairs or rewrites files
//
// People and supervisors start a server again after every accident. Whatever can refuse a start
// therefore belongs in the first two steps, which create only the lock and empty folders.

import type { Files } from '../platform/files/files.js'
import { GeneralError } from '../platform/operating-error.js'
import type { ResolveDeps } from '../protocol/etcd/compare-urls.js'
import { clusterVersion } from '../protocol/etcd/version.js'
import { compareVersions } from '../protocol/etcd/version-numbers.js'
import type { TokenProvider } from '../storage/auth/token.js'
import { type DataDir, openDataDir } from '../storage/data-dir.js'
import { segmentNames } from '../storage/wal/segment.js'
import { createTokenProvider } from './auth-tokens.js'
import { type BoundPorts, bindPorts } from './bound-ports.js'
import type { EmbedOptions } from './client-port.js'
import { ConfigError, checkInitialCluster, type ServerConfig } from './config.js'
import { joinCluster } from './membership/join.js'
import type { Platform } from './platform.js'
import {
  bootstrapInMemory,
  createEmptyState,
  type PlannedMember,
  type RecoveredMember,
  readMember,
} from './recovery/recover.js'
import { defragmentAtStart } from './recovery/state-files.js'
import { refusePlainPorts, warnAboutPlainUrls } from './tls/plain-urls.js'
import { loadClientTls, loadPeerTls, type PortTls } from './tls/port.js'

interface StartDeps {
  config: ServerConfig
  platform: Platform
  options: EmbedOptions
  /** Registers a resource that the caller closes when the start fails or the member stops. */
  track<T extends { close(): Promise<void> }>(resource: T): T
}

interface Resources {
  clientTls: Pick<PortTls, 'listen' | 'save'> | undefined
  peerTls: PortTls | undefined
  tokens: TokenProvider
  dataDir: DataDir | undefined
  ports: BoundPorts
}

/** @throws ConfigError, DataDirError, CorruptionError */
export async function prepareMember(
  deps: StartDeps,
): Promise<Resources & { recovered: RecoveredMember }> {
  const resources = await acquire(deps)
  const planned = await read(deps, resources)
  if (deps.options.signal?.aborted) throw startAbortedError(deps.options.signal)
  const recovered = await write(deps, resources, planned)
  return { ...resources, recovered }
}

export const startAbortedError = (signal: AbortSignal | undefined): Error =>
  new GeneralError('server startup was aborted', { cause: signal?.reason })

async function acquire({ config, platform, options, track }: StartDeps): Promise<Resources> {
  const { files, log } = platform
  const { dataDir: dir, walDir = `${dir}/member/wal` } = config
  const peerTls = await loadPeerTls(config, platform)
  const clientTls = options.tls ? { listen: options.tls } : await loadClientTls(config, platform)
  if (options.allowsPlainPorts) warnAboutPlainUrls(config, log)
  else refusePlainPorts(config)
  const tokens = await createTokenProvider(config, platform)
  // Wrong flags must not create a directory. With a WAL, the members are read from disk instead.
  if (dir === undefined || !(await mayHaveWal(walDir, files)))
    await checkInitialCluster(config, resolveDeps(platform, options))
  // The lock waits for a server that is still stopping, and whose ports are free afterwards.
  const dataDir = dir === undefined ? dir : track(await openDataDir(dir, { files, log, walDir }))
  const ports = await bindPorts(config, {
    clientTls: clientTls?.listen,
    peerTls: peerTls?.listen,
    isBackground: options.isBackground ?? false,
    clock: options.networkClock ?? platform.clock,
    log,
  })
  return { clientTls, peerTls, tokens, dataDir, ports: track(ports) }
}

/** `openDataDir` reports why a directory cannot be read. */
const mayHaveWal = (walDir: string, files: Files): Promise<boolean> =>
  segmentNames(walDir, files).then(
    (names) => names.length > 0,
    () => true,
  )

const resolveDeps = (
  { clock, log }: Platform,
  { networkClock = clock, signal }: EmbedOptions,
): ResolveDeps => ({ clock: networkClock, log, signal })

async function read(
  { config, platform, options }: StartDeps,
  { dataDir, tokens, peerTls }: Resources,
): Promise<PlannedMember> {
  const newState = (clusterId: bigint) =>
    createEmptyState(config, clusterId, { ...platform, tokens })
  if (dataDir === undefined) return bootstrapInMemory(config, newState)
  const join = () => joinCluster(config, peerTls?.dial, resolveDeps(platform, options))
  const planned = await readMember(config, dataDir, newState, { log: platform.log, join })
  checkLearners(planned)
  checkVersion(planned)
  return planned
}

async function write(
  { config, platform, track }: StartDeps,
  { clientTls, peerTls }: Resources,
  // The running member must not keep `writeFiles`, which refers to every entry that was read.
  { write: writeFiles, ...member }: PlannedMember,
): Promise<RecoveredMember> {
  await peerTls?.save?.()
  await clientTls?.save?.()
  const wal = track(await writeFiles())
  const files = member.guard?.files ?? platform.files
  await defragmentAtStart(config.bootstrapDefragThresholdMegabytes, member, { ...platform, files })
  return { ...member, wal }
}

/**
 * Checks that the cluster has no more learners than `--max-learners` allows, because members with
 * different limits would disagree on whether a learner was added.
 * @throws ConfigError
 */
function checkLearners({ state, remotes }: PlannedMember): void {
  const { learnerCount, learnersMax } = state.membership
  const remoteLearnerCount = remotes.filter(({ isLearner }) => isLearner).length
  if (Math.max(learnerCount, remoteLearnerCount) <= learnersMax) return
  const problem = 'membership: too many learner members in cluster'
  throw new ConfigError(`${problem}: --max-learners is ${learnersMax}`)
}

/**
 * Rejects a cluster version that is newer than this server, because newer members may have written
 * data that it would misread.
 * @throws ConfigError
 */
function checkVersion({ state }: PlannedMember): void {
  const { agreedVersion } = state.membership
  if (agreedVersion === undefined || compareVersions(agreedVersion, clusterVersion) <= 0) return
  throw new ConfigError(
    'invalid downgrade; server version is lower than determined cluster version: ' +
      `this server is ${clusterVersion} and the cluster is ${agreedVersion}; ` +
      'downgrade the cluster before you start this member',
  )
}
