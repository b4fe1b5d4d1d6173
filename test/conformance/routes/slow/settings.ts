// This module lists the settings in which a cluster is slow but alive, and starts their members.

import { createAgingDisk } from '../../../support/disks/slow-disk.js'
import { freePorts } from '../../../support/network/free-ports.js'
import type { LinkShape } from '../../../support/network/slow-link.js'
import { eventually, longElectionTimeoutFlag } from '../../../support/servers/cluster.js'
import type { Login } from '../logins.js'
import { type Members, makeLeader, startMembers } from '../members.js'

/** m1 is the first endpoint of every command. */
export interface SlowSetting {
  readonly name: string
  readonly link?: LinkShape
  /** The names of the members on which an fsync takes 1.5 s. */
  readonly slowDisks?: readonly string[]
  readonly leader: 'm1' | 'm2'
}

export const slowSettings: readonly SlowSetting[] = [
  { name: 'a round trip of 600 ms', link: { roundTripMs: 600 }, leader: 'm2' },
  { name: 'a link of 1 MB/s', link: { roundTripMs: 40, bytesPerSecond: 1e6 }, leader: 'm2' },
  { name: 'a slow disk on a follower', slowDisks: ['m1'], leader: 'm2' },
  { name: 'a slow disk on the leader', slowDisks: ['m1'], leader: 'm1' },
  { name: 'slow disks on all members', slowDisks: ['m1', 'm2', 'm3'], leader: 'm2' },
]

export interface SlowMembers extends Members {
  /** Makes the disks of the setting slow. */
  slowDown(): void
  /** Returns the leadership to the member that the setting names. */
  restoreLeader(): Promise<void>
}

/** The members advertise ports at which only a link listens, so that it counts every call. */
export async function startSlowMembers(setting: SlowSetting, login: Login): Promise<SlowMembers> {
  const { slowDisks = [], leader } = setting
  const disks = new Map(slowDisks.map((name) => [name, createAgingDisk({ syncMs: 1500 })]))
  const ports = await freePorts(6)
  const members = await startMembers({
    server: 'etcd',
    login,
    isOpen: false,
    enablesAuth: false,
    overrides: {
      // A leader sends no heartbeats during an fsync.
      etcdFlags: [longElectionTimeoutFlag, ...(disks.size === 0 ? ['--unsafe-no-fsync'] : [])],
      dataDirOf: (name) => disks.get(name)?.dataDir,
      locationOf: (at) => ({
        endpoint: `127.0.0.1:${ports[at]}`,
        clientUrl: `http://127.0.0.1:${ports[at]}`,
        peerUrl: `http://127.0.0.1:${ports[at + 3]}`,
        within: disks.get(`m${at + 1}`)?.within ?? [],
      }),
    },
  })
  return {
    ...members,
    slowDown() {
      for (const disk of disks.values()) disk.slowDown()
    },
    async restoreLeader() {
      const target = members.all[leader === 'm1' ? 0 : 1]
      await eventually('the leader', () => makeLeader(members.all, target).then(() => true))
    },
    async [Symbol.asyncDispose]() {
      await members[Symbol.asyncDispose]()
      for (const disk of disks.values()) disk[Symbol.dispose]()
    },
  }
}
