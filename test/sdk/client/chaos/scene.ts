// A `Scene` is what the programs and the faults of a chaos run share: the cluster, and the records
// that the programs are checked against.
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { Etcd, type EtcdOptions } from '../../../../src/sdk/client/client.js'
import type { ChaosCluster } from './cluster.js'
import { Journal } from './records/journal.js'
import { Ledger } from './records/ledger.js'
import { LockRecord } from './records/lock-record.js'
import { WriteRecord } from './records/write-record.js'

export const appUser = { user: 'app', password: 'app' }
export const appKeys = prefixRange(Buffer.from('app/'))
export const appPermission = { name: appUser.user, perm: { permType: 2, ...appKeys } } as const

/** The lock for which all programs and the command `lock` compete. */
export const sharedLock = 'app/lock'

export class Scene {
  readonly cluster: ChaosCluster
  /** A temporary directory. */
  readonly dir: string
  readonly journal = new Journal()
  /** The keys that all programs watch and cache. */
  readonly data: Ledger
  readonly locks = new LockRecord()
  readonly writes = new WriteRecord()
  /** While this is set, the programs begin no write, lock or campaign. */
  isQuiet = false
  compactedRevision = 0
  /** Whether the server omits a deletion at the compaction revision (etcd#18089). */
  dropsCompactedDeletion = true

  constructor(cluster: ChaosCluster, dir: string) {
    this.cluster = cluster
    this.dir = dir
    this.data = new Ledger(cluster, 'app/data/')
  }

  createClient(options: EtcdOptions = {}): Etcd {
    const { endpoints, certificates } = this.cluster
    return new Etcd({ ...appUser, endpoints, tls: certificates.programFiles, ...options })
  }

  /** Returns whether a watch that has received everything up to `revision` may be refused. */
  isCompactedAfter(revision: number): boolean {
    return this.compactedRevision > (this.dropsCompactedDeletion ? revision : revision + 1)
  }

  /** Reads the keys with a prefix as the administrator, oldest first. */
  async readKeys(prefix: string): Promise<{ key: string; value: string }[]> {
    const range = prefixRange(Buffer.from(prefix))
    const { kvs } = await this.cluster.call('a read', ({ kv }, call) => kv.range(range, call))
    return kvs
      .sort((a, b) => Number(a.create_revision) - Number(b.create_revision))
      .map(({ key, value }) => ({ key: key.toString(), value: value.toString() }))
  }

  async fetchRevision(): Promise<number> {
    const request = { key: Buffer.from('none') }
    const { header } = await this.cluster.call('a read', ({ kv }, call) => kv.range(request, call))
    return Number(header?.revision)
  }
}
