// These faults give watches a backlog, and start more watches than a connection has streams.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { Event_EventType } from '../../../../../src/protocol/etcd/gen/kv.js'
import { streamLimit } from '../cluster.js'
import { Reader } from '../programs/reader.js'
import { changesAfter, checkDelivery, type KeyChange } from '../records/history.js'
import { Ledger, type Write } from '../records/ledger.js'
import type { Scene } from '../scene.js'
import { changeKeys, type Fault, pick } from './fault.js'
import { startSlowProxy } from './slow-proxy.js'

/**
 * Stops a reader until its backlog exceeds the client's flow-control window of 4 MiB. The other
 * watches of its client must continue. In half of the rounds, the connection then breaks.
 */
export const slowReader: Fault = {
  async inject(context) {
    const { scene, programs, random } = context
    const program = pick(programs, random)
    const ledger = await createLedger(scene)
    await using reader = new Reader('the slow reader', { scene, etcd: program.etcd, ledger })
    await reader.verify()
    let resume = (): void => {}
    reader.pause = new Promise<void>((resolve) => {
      resume = resolve
    })
    try {
      await writeJobs(ledger, { count: 24, sizeBytes: 256 * 1024 })
      await changeKeys(context)
      await scene.data.writeMarker()
      await program.reader?.verify()
      assert(!reader.isUpToDate, 'the slow reader has no backlog')
      scene.journal.count('backlogs in the client')
      if (random(2) === 0) for (const proxy of scene.cluster.proxies) proxy.cut()
    } finally {
      resume()
    }
    await reader.verify()
  },
}

/** The backlog lasts for two of the client's progress requests, which are a second apart. */
const slowLinkJobs = { count: 110, sizeBytes: 8192 }
const slowLinkDelayMs = 30
/** Two progress responses that are this far apart could pass for a proof that no event is left. */
const progressGapMs = 1050

/**
 * Lets a backlog build up in the server, behind a slow link that breaks before its end. Some
 * versions send progress responses ahead of the backlog (etcd#15220); the break then directly
 * follows the second.
 */
export const slowLink: Fault = {
  async inject({ scene }) {
    const { cluster, journal } = scene
    const ledger = await createLedger(scene)
    await using proxy = await startSlowProxy(() => cluster.openSession())
    await using etcd = scene.createClient({ endpoints: [proxy.endpoint], tls: {} })
    await using reader = new Reader('the reader on the slow link', { scene, etcd, ledger })
    await reader.verify()
    // An event shows that the watch has been created, and is not catching up in batches.
    await ledger.writeMarker()
    await reader.verify()
    let jobCount = 0
    let overtakingCount = 0
    let progressMs = 0
    const writing = writeJobs(ledger, slowLinkJobs)
    proxy.onResponse = async ({ events, header }) => {
      // The link waits for the writes, so that there is a backlog however slow they are.
      await writing
      await delay(slowLinkDelayMs)
      if (events.length > 0) {
        jobCount += events.filter(({ type }) => type === Event_EventType.PUT).length
        if (jobCount < slowLinkJobs.count - 10) return 'continue'
      } else {
        const overtakesAll = Number(header?.revision) >= ledger.revision
        if (overtakesAll) await delay(Math.max(0, progressMs + progressGapMs - performance.now()))
        progressMs = performance.now()
        if (!overtakesAll) return 'continue'
        journal.count('progress responses ahead of a backlog')
        if (++overtakingCount < 2) return 'continue'
      }
      proxy.onResponse = async () => 'continue'
      journal.count('slow links broken')
      return 'break'
    }
    await writing
    await reader.verify()
  },
}

/** Starts more watches than a connection has streams, and breaks their connection once. */
export const manyWatches: Fault = {
  async inject({ scene, random }) {
    const { cluster, journal } = scene
    assert.equal(await cluster.fetchStreamLimit(), streamLimit)
    const ledger = await createLedger(scene)
    const startRevision = ledger.revision
    // With one endpoint, all watches are on the same connection.
    const endpoint = `https://${cluster.proxyAddressOf(pick(cluster.voters, random))}`
    await using etcd = scene.createClient({ endpoints: [endpoint], timeout: '30s' })
    const names = Array.from({ length: streamLimit + 20 }, (_, index) => String(index))
    const watches = names.map((name) => {
      const received: KeyChange[] = []
      return { key: ledger.prefix + name, changes: etcd.watchKey(ledger.prefix + name), received }
    })
    await Promise.all(watches.map(({ changes }) => changes.ready()))
    const consume = async ({ changes, received }: (typeof watches)[number]): Promise<void> => {
      for await (const { modRevision: revision, key, value } of changes) {
        received.push({ revision, key, value })
      }
    }
    for (const watch of watches) consume(watch).catch(journal.fail)
    const writeAll = (value: string) => ledger.write(names.map((name): Write => [name, value]))
    await writeAll('before')
    assert.equal(await etcd.get(`${ledger.prefix}0`), 'before')
    await cluster.whileDisconnected(() => writeAll('during'))
    await writeAll('after')
    await journal.waitFor('all watches', () =>
      watches.every(({ received }) => received.at(-1)?.value === 'after'),
    )
    const written = changesAfter(ledger.history, startRevision)
    for (const { key, received: changes } of watches) {
      const history = written.filter((change) => change.key === key)
      checkDelivery(`the watch of ${key}`, { afterRevision: startRevision, changes }, [history])
    }
    await ledger.write(names.map((name): Write => [name, undefined]))
    journal.count('watches above the stream limit', watches.length - streamLimit)
  },
}

/** Creates a ledger for keys that only this round uses. */
async function createLedger(scene: Scene): Promise<Ledger> {
  const { cluster, data } = scene
  const ledger = new Ledger(cluster, `app/jobs/${data.revision}-${data.restoreCount}/`)
  await ledger.writeMarker()
  return ledger
}

/** Creates jobs and deletes each with the next, so that a lost change leaves no trace. */
async function writeJobs(ledger: Ledger, { count, sizeBytes }: JobOptions): Promise<void> {
  const value = 'x'.repeat(sizeBytes)
  for (let job = 0; job <= count; job++) {
    await ledger.write([
      [String(job - 1), undefined],
      [String(job), job < count ? value : undefined],
    ])
  }
  await ledger.writeMarker()
}

interface JobOptions {
  count: number
  sizeBytes: number
}
