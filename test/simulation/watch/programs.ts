// This module runs the library's `watch()` and `cache()`, and the feed of the UIs, as consumers.
import { LiveFeed } from '../../../src/cli/ui/model/session/live-feed.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { connect } from '../../../src/sdk/client/connect.js'
import { Etcd } from '../../../src/sdk/client/etcd.js'
import type { ModelEvent } from '../etcd-model/history.js'
import {
  type ConsumerDeps,
  prefix,
  reportMessage,
  type StartConsumer,
  watchedRange,
} from './consumer.js'
import type { Ledger } from './ledger.js'

const createClient = (deps: ConsumerDeps, ledger: Ledger): Etcd =>
  new Etcd({ endpoints: deps.createEndpoint(ledger).endpoint, timeout: '1m' })

/** A restart continues after the stored `position` of the last change. */
export const libraryWatch: StartConsumer = (deps) => {
  const ledger = deps.createLedger(watchedRange)
  const initial = deps.random(2) > 0
  let after: string | undefined
  let controller = new AbortController()
  async function run(): Promise<void> {
    controller = new AbortController()
    const { signal } = controller
    try {
      for await (const change of createClient(deps, ledger).watch(prefix, {
        initial,
        after,
        signal,
      })) {
        const value = change.type === 'put' ? change.value : undefined
        const report = { key: change.key, value, revision: change.modRevision }
        if (change.isInitial) ledger.reportListed([report])
        else ledger.reportEvents([report])
        after = change.position
      }
    } catch (error) {
      if (!reportMessage(ledger, error.message)) deps.fail(`it failed: ${error.stack}`)
      ledger.isClosed = true
    }
  }
  void run()
  return {
    restart() {
      if (after === undefined || controller.signal.aborted || ledger.isClosed) return
      controller.abort()
      ledger.recordStoredPosition()
      deps.clock.after(deps.random(3000), () => void run())
    },
    check: () => ledger.checkComplete(),
  }
}

const describeKeys = (entries: Iterable<readonly [string, unknown]>): string =>
  [...entries]
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(' ')

export const libraryCache: StartConsumer = (deps) => {
  const ledger = deps.createLedger(watchedRange)
  const client = createClient(deps, ledger)
  let entries: Iterable<[string, string]> | undefined
  // A compaction or a restore during a listing is an error, after which the program tries again.
  const open = (): void =>
    void client.cache(prefix, { onError() {} }).then((cache) => (entries = cache), open)
  open()
  return {
    check() {
      const { history } = deps.cluster
      const keys = history.keysAt(watchedRange, history.revision)
      const expected = describeKeys(keys.map(({ key, value }) => [key, value]))
      const cached = describeKeys(entries ?? [])
      if (cached !== expected) ledger.reportMismatch(`it has ${cached} instead of ${expected}`)
    },
    // An open cache is subscribed to the clock, which outlasts the seed.
    close: () => client.close(),
  }
}

/** The UI reads all keys when it opens or reloads, and applies the rows of the feed to them. */
export const uiFeed: StartConsumer = (deps) => {
  const { cluster, clock } = deps
  const range = prefixRange(Buffer.alloc(0))
  const ledger = deps.createLedger(range)
  const feed = new LiveFeed(clock)
  const revisionsOf = (puts: ModelEvent[]) => new Map(puts.map((it) => [it.key, it.revision]))
  const readKeys = () => revisionsOf(cluster.history.keysAt(range, cluster.history.revision))
  let shown = readKeys()
  const firstHistory = cluster.history
  async function reopen(): Promise<number> {
    while (!cluster.isUp) await new Promise<void>((resolve) => clock.after(100, resolve))
    const { history } = cluster
    ledger.startAt({ history, revision: history.revision, hasListed: false, isSampled: true })
    shown = readKeys()
    return history.revision
  }
  async function show(): Promise<void> {
    for await (const update of feed.subscribe(new AbortController().signal)) {
      const isRestored = cluster.history !== firstHistory
      if (update.restoreCount && !isRestored) deps.fail('it reported a restore that did not happen')
      for (const { key, revision, value } of update.rows ?? []) {
        if (value === undefined) shown.delete(key)
        else shown.set(key, revision)
      }
    }
  }
  async function follow(): Promise<void> {
    const connection = await connect({ endpoints: [deps.createEndpoint(ledger).endpoint] })
    const watched = { connection, range, findReadableRanges: async () => [] }
    await Promise.all([show(), feed.watch({ ...watched, revision: await reopen(), reopen })])
  }
  follow().catch((error) => deps.fail(`it failed: ${error.stack}`))
  return {
    check() {
      const [has, expected] = [describeKeys(shown), describeKeys(readKeys())]
      if (has !== expected) ledger.reportMismatch(`it shows ${has} instead of ${expected}`)
    },
  }
}
