// `tsctl make-mirror <destination>` copies keys to another cluster and keeps the copy up to date
// until it fails or is interrupted. The global flags select the source cluster. The destination is
// either a context or an endpoint with its own `--dest-*` flags; it shares the global timeouts and
// size limits.

import type { Connection, ConnectOptions } from '../../connection/connect.js'
import { cancelReason } from '../../connection/errors.js'
import { followRange } from '../../connection/watch/live/follow-range.js'
import { isCausedBySlowReader } from '../../connection/watch/live/slow-reader.js'
import { startOfListing } from '../../connection/watch/live/watch-checkpoint.js'
import { splitIntoTransactions } from '../../data/keyspace/plans/apply.js'
import { createClusterSource } from '../../data/keyspace/sources/cluster-source.js'
import { formatMoment } from '../../data/keyspace/sources/source-spec.js'
import { Secret } from '../../platform/secret.js'
import { withoutUserInfo } from '../../platform/user-info.js'
import { type Event, Event_EventType, type KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { DeepPartial, RequestOp } from '../../protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../protocol/etcd/key-range.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  defineCommand,
  etcdctl,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import {
  anyPrefix,
  emptyMeans,
  optionalText,
  parseInt64,
  parseUint64,
  textOf,
} from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { parseSourceFlag } from '../command-line/flags/source-flag.js'
import { UserArg } from '../command-line/flags/user-arg.js'
import { resolveCredentials } from '../runtime/cluster/connect-options.js'
import { openDestination } from '../runtime/sources/destination.js'
import { reportOutages } from '../runtime/waiting-notice.js'

interface MirrorOptions {
  prefix: Buffer
  /** The prefix that replaces `prefix` in the destination. */
  destinationPrefix: Buffer
  /**
   * The first revision whose changes are copied. With 0n, all existing keys are copied first, and
   * then all later changes.
   */
  fromRevision: bigint
  /** The maximum number of operations per transaction on the destination, or 0 for no limit. */
  opsMax: number
}

export type MakeMirrorFlags = FlagsOf<typeof declareFlags>

export interface MakeMirrorOptions {
  mirror: MirrorOptions
  destination: Pick<ConnectOptions, 'endpoints' | 'tls'>
  /**
   * The destination credentials, interpreted like --user and --password. A missing password is
   * prompted for.
   */
  credentials: { user: UserArg; password: Secret }
}

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('<destination>', 'urls')
    .option('--prefix <string>', 'copy only keys with this prefix', anyPrefix, '')
    .option('--rev <int>', 'copy only changes, starting at this revision', parseInt64, 0n)
    .option(
      '--max-txn-ops <uint>',
      'maximum operations per destination transaction',
      parseUint64,
      128n,
    )
    .option(
      '--dest-prefix <string>',
      'prefix that replaces --prefix in the destination',
      emptyMeans('not given', anyPrefix),
      '',
    )
    .option('--no-dest-prefix', 'copy the keys without their prefix', false)
    .option(
      '--dest-cert <string>',
      'client certificate file for the destination (PEM)',
      emptyMeans('not given', textOf('path')),
      '',
    )
    .option(
      '--dest-key <string>',
      'client private key file for the destination (PEM)',
      emptyMeans('not given', textOf('path')),
      '',
    )
    .option(
      '--dest-cacert <string>',
      'CA certificate file for verifying the destination',
      emptyMeans('not given', textOf('path')),
      '',
    )
    .option('--dest-insecure-transport', 'disable TLS if the destination has no URL scheme', true)
    .option('--dest-user <string>', 'username[:password] for the destination', optionalText, '')
    .option(
      '--dest-password <string>',
      'destination password; --dest-user is then only a username',
      optionalText,
      '',
    )

export const makeMirrorCommand = defineCommand({
  origin: etcdctl(
    ...['prefix', 'rev', 'max-txn-ops', 'dest-prefix', 'no-dest-prefix'],
    ...['dest-cacert', 'dest-cert', 'dest-key', 'dest-insecure-transport'],
    ...['dest-user', 'dest-password'],
  ),
  declareArgs: declareFlags,
  options: parseMakeMirrorOptions,
  async run(ctx, options) {
    const destination = await connectToDestination(ctx, options)
    const source = await ctx.connect({ isSpread: true })
    using _sourceOutages = reportOutages(ctx, source, 'the source')
    using _destinationOutages = reportOutages(ctx, destination, 'the destination')
    const { failure, report, stop } = startProgressReports(ctx)
    try {
      await Promise.race([runMirror(ctx, { source, destination, report }, options.mirror), failure])
    } finally {
      stop()
    }
  },
})

export function parseMakeMirrorOptions(
  flags: MakeMirrorFlags,
  args: readonly string[],
): MakeMirrorOptions {
  const endpoint = requireOneArg(args, 'make-mirror takes one destination argument')
  const { prefix, destPrefix, noDestPrefix, rev, maxTxnOps } = flags
  if (destPrefix !== '' && noDestPrefix) {
    const problem = '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time'
    throw new UsageError(`${problem}, choose one`)
  }
  return {
    mirror: {
      prefix: argToBytes(prefix),
      destinationPrefix: argToBytes(noDestPrefix ? '' : destPrefix || prefix),
      fromRevision: rev > 1n ? rev : 0n,
      opsMax: Number(maxTxnOps),
    },
    destination: { endpoints: [endpoint], tls: parseDestinationTls(flags) },
    credentials: { user: new UserArg(flags.destUser), password: new Secret(flags.destPassword) },
  }
}

function parseDestinationTls(flags: MakeMirrorFlags): ConnectOptions['tls'] {
  return {
    cert: flags.destCert || undefined,
    key: flags.destKey || undefined,
    cacert: flags.destCacert || undefined,
    insecureSkipVerify: false,
    insecureTransport: flags.destInsecureTransport,
  }
}

const reportIntervalMs = 30_000

/**
 * Connects to the destination. If it names a context and none of --dest-user, --dest-cert and
 * --dest-cacert is given, the context's endpoints and credentials are used.
 */
async function connectToDestination(
  ctx: CommandContext,
  { destination, credentials }: MakeMirrorOptions,
): Promise<Connection> {
  const { endpoints, tls } = destination
  const [name = ''] = endpoints
  const hasFlags = !credentials.user.isEmpty || (tls?.cert ?? tls?.cacert) !== undefined
  const spec = name.includes('@') ? parseSourceFlag(name) : ({ kind: 'path', path: name } as const)
  // etcdctl reads any other text as an endpoint, and reports an invalid one in its own way.
  const isOwnSyntax =
    (!hasFlags && (await ctx.hasContext(name))) || formatMoment(spec) !== undefined
  if (isOwnSyntax) return (await openDestination(ctx, spec)).connection
  const prompts = { password: ctx.input.promptPassword }
  const login = await resolveCredentials(credentials, prompts, 'Destination Password: ')
  // A user without a password does not log in, but the explanation of a failure names that user.
  const { name: userName } = credentials.user
  const user = login ?? (userName ? { name: userName, password: new Secret('') } : undefined)
  const cluster = { endpoints: endpoints.map(withoutUserInfo), access: { tls, user } }
  return ctx.connectTo(cluster, { isSpread: true })
}

interface MirrorDeps {
  source: Connection
  destination: Connection
  /**
   * Called after each write with the number of keys or changes that were written to the
   * destination.
   */
  report(count: number): void
}

/**
 * Copies all keys at one revision, then every change from the next revision on, so that no change
 * is missed. With `fromRevision`, the initial copy is skipped. Leases are not copied, because a
 * lease ID is meaningless in another cluster.
 */
async function runMirror(
  { clock, signal, warning }: CommandContext,
  { source, destination, report }: MirrorDeps,
  options: MirrorOptions,
): Promise<void> {
  const { prefix, opsMax } = options
  const write = async (success: DeepPartial<RequestOp>[]): Promise<void> => {
    await destination.abilities.require('transactions', { signal })
    await destination.kv.txn({ success }, { signal })
    report(success.length)
  }
  const { fromRevision } = options
  const deps = { connection: source, clock, call: { signal } }
  const updates = followRange(source, {
    request: { ...prefixRange(prefix), start_revision: String(fromRevision) },
    checkpoint: fromRevision === 0n ? startOfListing() : undefined,
    openReader: (revision) => createClusterSource(deps, { name: 'the source', revision }),
    signal,
    waitsForLeader: true,
  })
  for await (const update of updates) {
    if (update.kind === 'keys') {
      for await (const batch of splitIntoTransactions([update.keys], opsMax || undefined))
        await write(batch.map((kv) => toPutOperation(kv, options)))
    } else if (update.kind === 'response') {
      const { response } = update
      for (const success of groupIntoTransactions(response.events, options)) await write(success)
      if (response.canceled) throw new CommandError(cancelReason(response))
    } else if (update.kind === 'lost') {
      if (update.response && isCausedBySlowReader(update.response))
        warning(
          'the destination was too slow, and the source compacted changes that were not yet copied',
        )
      throw new CommandError(update.error.message)
    }
  }
}

/**
 * Groups events into one transaction per revision, so that atomic changes stay atomic. A revision
 * with more than `opsMax` changes is split.
 */
function* groupIntoTransactions(
  events: readonly Event[],
  options: MirrorOptions,
): Generator<DeepPartial<RequestOp>[]> {
  const { opsMax } = options
  let operations: DeepPartial<RequestOp>[] = []
  let revision: string | undefined
  for (const { type, kv } of events) {
    if (kv === undefined) continue
    const isFull = opsMax > 0 && operations.length === opsMax
    if (operations.length > 0 && (isFull || kv.mod_revision !== revision)) {
      yield operations
      operations = []
    }
    revision = kv.mod_revision
    const isDeletion = type === Event_EventType.DELETE
    operations.push(
      isDeletion
        ? { request_delete_range: { key: destinationKey(kv.key, options) } }
        : toPutOperation(kv, options),
    )
  }
  if (operations.length > 0) yield operations
}

const toPutOperation = (
  { key, value }: Pick<KeyValue, 'key' | 'value'>,
  options: MirrorOptions,
): DeepPartial<RequestOp> => ({ request_put: { key: destinationKey(key, options), value } })

/** Maps a source key, which starts with `prefix`, to its key in the destination. */
const destinationKey = (key: Buffer, { prefix, destinationPrefix }: MirrorOptions): Buffer =>
  Buffer.concat([destinationPrefix, key.subarray(prefix.length)])

/**
 * Periodically prints the running total to standard output. `failure` rejects if that write fails.
 */
function startProgressReports(ctx: CommandContext) {
  let total = 0
  let fail: (reason: unknown) => void = () => {}
  const failure = new Promise<never>((_resolve, reject) => {
    fail = reject
  })
  const report = (): void => void ctx.out.write(`${total}\n`).catch(fail)
  const timer = ctx.clock.every(reportIntervalMs, report)
  return {
    failure,
    report(count: number): void {
      total += count
    },
    stop: () => timer.cancel(),
  }
}
