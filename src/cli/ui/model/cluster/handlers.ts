// This module implements the methods of the UI protocol behind the Space, Cluster and Access views.
import type { Source } from '../../../../data/keyspace/sources/source.js'
import type { CommandContext } from '../../../command.js'
import type { ClusterActivity, ClusterMethods, Finding, Moment, PrefixOrder } from '../protocol.js'
import { rejectRequest } from '../screen-error.js'
import type { Handlers } from '../session/handler-types.js'
import { createAccessMonitor } from './access-monitor.js'
import { createBackupMonitor } from './backup-monitor.js'
import { HealthMonitor, type HealthPoll } from './health-monitor.js'
import { OldRevisionReader } from './old-revision-reader.js'
import { loadSpaceUsage } from './space.js'

export interface ClusterDeps {
  readonly ctx: CommandContext
  /** Creates a function that polls the status of the members each time it is called. */
  createHealthPoller(ctx: CommandContext): () => Promise<HealthPoll>
  /** Creates the source of the figures of `tsctl top`. */
  createActivityFeed(ctx: CommandContext): Promise<ActivitySource>
  /** Runs the checks of `tsctl doctor`. */
  runDoctorChecks(ctx: CommandContext): Promise<readonly Finding[]>
}

interface ActivitySource {
  read(order: PrefixOrder): Promise<ClusterActivity>
  close(): void
}

export function createClusterHandlers(
  deps: ClusterDeps,
  { isCluster, openAt }: { isCluster: boolean; openAt(at: Moment): Promise<Source> },
) {
  const { ctx } = deps
  const health = isCluster ? new HealthMonitor(deps.createHealthPoller(ctx), ctx.clock) : undefined
  const oldRevisionReader =
    health && new OldRevisionReader(ctx, async () => (await health.getHealth()).members)
  let activityFeed: Promise<ActivitySource> | undefined
  const openActivityFeed = () => (activityFeed ??= deps.createActivityFeed(ctx))
  const methods: Handlers<ClusterMethods> = {
    async space({ prefix, at, usesCopy }) {
      // Unlike the cluster's API, the database copy shows the size of old revisions. Only the page
      // that has downloaded it uses it, so that a new page gets current sizes without waiting.
      const copy = usesCopy && at === undefined ? await oldRevisionReader?.source : undefined
      const usage = await loadSpaceUsage(copy ?? (await openAt(at)), prefix)
      return { ...usage, isFromCopy: copy !== undefined }
    },
    ...(health && oldRevisionReader
      ? clusterHandlers(deps, { health, oldRevisionReader, openActivityFeed })
      : fileHandlers),
  }
  return {
    methods,
    hasNoQuorum: (): boolean => health?.hasNoQuorum ?? false,
    async close(): Promise<void> {
      health?.close()
      await activityFeed?.then((feed) => feed.close())
      await oldRevisionReader?.close()
    },
  }
}

interface ClusterReaders {
  readonly health: HealthMonitor
  readonly oldRevisionReader: OldRevisionReader
  openActivityFeed(): Promise<ActivitySource>
}

function clusterHandlers(
  { ctx, runDoctorChecks }: ClusterDeps,
  { health, oldRevisionReader, openActivityFeed }: ClusterReaders,
): Omit<Handlers<ClusterMethods>, 'space'> {
  const callOptions = { deadlineMs: ctx.globals.commandTimeoutMs }
  return {
    cluster: () => health.getHealth(),
    activity: async ({ order }) =>
      (await openActivityFeed()).read(order === 'writes' ? order : 'bytes'),
    backup: createBackupMonitor(ctx),
    findings: async () => ({
      findings: [...(await runDoctorChecks(ctx))],
      checkedAt: ctx.clock.wall(),
    }),
    ...createAccessMonitor(ctx, callOptions),
    async file() {
      const { maintenance } = await ctx.connect()
      const { dbSize, dbSizeInUse, dbSizeQuota } = await maintenance.status(callOptions)
      const quota = Number(dbSizeQuota)
      return {
        size: Number(dbSize),
        inUse: Number(dbSizeInUse),
        quota: quota > 0 ? quota : undefined,
        copy: await oldRevisionReader.describeCopy(),
      }
    },
    async oldRevisions() {
      const copy = await oldRevisionReader.download()
      return { revision: await copy.revision() }
    },
    async discardCopy() {
      await oldRevisionReader.discard()
      return undefined
    },
  }
}

const fileHandlers = {
  cluster: async () => rejectRequest('a file has no members'),
  activity: async () => rejectRequest('only a cluster has metrics'),
  backup: async () => undefined,
  findings: async () => rejectRequest('only a cluster can be checked'),
  access: async () => rejectRequest('only a cluster has users and permissions'),
  whoCan: async () => rejectRequest('only a cluster has users and permissions'),
  file: async () => undefined,
  discardCopy: async () => undefined,
  oldRevisions: async () =>
    rejectRequest('the sizes shown for a file already include old revisions'),
}
