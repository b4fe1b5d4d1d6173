// These faults stop, add, remove and restore members.
import { rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { ClusterMember } from '../../../../support/servers/cluster.js'
import { Reader } from '../programs/reader.js'
import { changeKeys, type Fault, type FaultContext, pick } from './fault.js'

/** etcd waits for its clients' streams for several seconds before it exits. */
const shutdownLimitMs = 500

export const kill: Fault = {
  inject: (context) => restartLeader(context, (leader) => leader.stop('SIGKILL')),
}

export const shutdown: Fault = {
  inject: (context) => restartLeader(context, (leader) => limitShutdown(leader, leader.stop())),
}

export const freeze: Fault = {
  async inject(context) {
    const leader = await context.scene.cluster.findLeader()
    context.scene.journal.note(`suspending ${leader.name}`)
    leader.suspend()
    await Promise.all([changeKeys(context), delay(context.durationMs).then(() => leader.resume())])
  },
}

/**
 * Adds a learner, which stays until a member is replaced or the cluster is restored. The programs
 * reconnect and start watches until the learner has rejected one of their requests.
 */
export const learner: Fault = {
  async inject(context) {
    const { scene, programs } = context
    const { cluster, journal, data: ledger } = scene
    const address = cluster.proxyAddressOf(await cluster.ensureLearner())
    for (const proxy of cluster.proxies) proxy.cut()
    await changeKeys(context)
    await ledger.writeMarker()
    let rejectionCount = 0
    await journal.waitFor('a request to the learner', async () => {
      await using etcd = scene.createClient({
        endpoints: [...new Set([`https://${address}`, ...cluster.endpoints])],
        onCall({ member, error }) {
          if (member === address && error !== undefined) rejectionCount++
        },
      })
      for (const client of [etcd, etcd, etcd, ...programs.map((program) => program.etcd)]) {
        await using reader = new Reader('a new watch', { scene, etcd: client, ledger })
        await reader.verify()
        await ledger.writeMarker()
        await reader.verify()
      }
      return rejectionCount > 0
    })
    journal.count('requests rejected by a learner', rejectionCount)
  },
}

/** Replaces a running voter, which is the leader in at least half of the rounds. */
export const removal: Fault = {
  async inject(context) {
    const { cluster, journal } = context.scene
    const voter = pick(cluster.voters, context.random)
    const removed = context.random(2) === 0 ? voter : await cluster.findLeader()
    journal.note(`replacing ${removed.name}`)
    await cluster.replace(removed)
    await Promise.all([changeKeys(context), limitShutdown(removed, removed.ended())])
  },
}

/**
 * Restores an older state with the same cluster ID. In half of the rounds, the cluster passes its
 * former revision before the programs reconnect.
 */
export const restore: Fault = {
  errorCodes: ['historyChanged', 'futureRevision'],
  async inject(context) {
    const { scene, random, durationMs } = context
    const { cluster, data } = scene
    const file = path.join(scene.dir, 'snapshot.db')
    const savedRevision = data.revision
    await cluster.call('a snapshot', async (connection, options) => {
      // The read ensures that this member has applied all writes of the ledger.
      await connection.kv.range({ key: Buffer.from('none') }, options)
      const chunks: Buffer[] = []
      for await (const { blob } of connection.snapshot()) chunks.push(blob)
      await writeFile(file, Buffer.concat(chunks))
      return true
    })
    await changeKeys(context, 10)
    await delay(durationMs / 4)
    const lostRevision = await scene.fetchRevision()
    await cluster.whileDisconnected(async () => {
      await cluster.restore(file)
      // Responses from before the restore have been handled by now, and no later one has been sent.
      const atMs = performance.now()
      data.rewind(savedRevision)
      scene.locks.addRestore(atMs)
      scene.writes.addRestore(atMs)
      if (random(2) === 0) return
      while (data.revision <= lostRevision) await changeKeys(context)
    })
    await rm(file)
    await changeKeys(context, 1)
  },
}

async function restartLeader(
  context: FaultContext,
  stop: (leader: ClusterMember) => Promise<unknown>,
): Promise<void> {
  const leader = await context.scene.cluster.findLeader()
  context.scene.journal.note(`stopping ${leader.name}`)
  const restart = async (): Promise<void> => {
    await stop(leader)
    await delay(context.durationMs)
    await leader.start()
  }
  await Promise.all([changeKeys(context), restart()])
  await changeKeys(context)
}

async function limitShutdown(member: ClusterMember, exit: Promise<unknown>): Promise<void> {
  await Promise.race([exit, delay(shutdownLimitMs)])
  await member.stop('SIGKILL')
}
