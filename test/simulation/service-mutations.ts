// This module lists deliberate bugs in the services above the Raft log: leases, watches and
// response headers. The simulation must detect each of them.

import { LeaderLeases } from '../../src/server/leader-leases.js'
import { Node } from '../../src/server/node.js'
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import { ResponseHeaders } from '../../src/server/rpc/header.js'
import { Lessor } from '../../src/storage/lease/lessor.js'
import type { Store } from '../../src/storage/mvcc/store.js'
import { WatchHub } from '../../src/storage/mvcc/watch-hub.js'
import { WatchStream } from '../../src/storage/mvcc/watch-stream.js'
import type { Mutation } from './mutation.js'
import { patchMethod } from './replace.js'
import { lateRevocation } from './scenarios.js'

export const serviceMutations: readonly Mutation[] = [
  {
    name: 'a new leader treats leases as expired',
    isRare: true,
    install: () =>
      patchMethod(Lessor.prototype, 'promote', (original) => {
        return function (this: Lessor) {
          original.call(this, -10_000)
        }
      }),
  },
  {
    name: 'a renewal is acknowledged but not applied',
    install: () =>
      patchMethod(Lessor.prototype, 'renew', () => {
        return async function (this: Lessor, id) {
          return this.timeToLive(id)?.ttlSeconds
        }
      }),
  },
  {
    name: 'a leader that was replaced renews a lease by its own clock',
    isRare: true,
    install: () =>
      patchMethod(LeaderLeases.prototype, 'renewAsLeader', (original) => {
        return function (this: LeaderLeases, id) {
          return withoutReadIndex(() => original.call(this, id))
        }
      }),
  },
  {
    name: 'the revoke lease that a former leader wanted is passed on to the next',
    isRare: true,
    plot: lateRevocation,
    install: () =>
      patchMethod(Node.prototype, 'propose', (original) => {
        return function (this: Node, data, terms) {
          original.call(this, data, { ...terms, asLeader: false })
        }
      }),
  },
  {
    name: 'keys outlive their lease',
    install: () =>
      patchMethod(Lessor.prototype, 'revoke', (original) => {
        return function (this: Lessor, id) {
          for (const key of this.timeToLive(id)?.keys ?? []) this.attach(0n, key)
          original.call(this, id)
        }
      }),
  },
  {
    name: 'leases never expire',
    install: () => patchMethod(Lessor.prototype, 'takeExpired', () => () => []),
  },
  {
    name: 'a resumed watcher misses a revision',
    install: () =>
      patchMethod(WatchStream.prototype, 'create', (original) => {
        return function (this: WatchStream, request) {
          const startRevision = (request.startRevision ?? 0) + 1
          return original.call(this, { ...request, startRevision })
        }
      }),
  },
  {
    name: 'a watcher misses the changes in a snapshot from the leader',
    isRare: true,
    install: () => patchMethod(WatchHub.prototype, 'handleRestore', () => () => {}),
  },
  {
    name: 'a lease response reports the newest revision instead of its own',
    isRare: true,
    bend: rememberStore,
    install: () =>
      patchMethod(ResponseHeaders.prototype, 'message', (original) => {
        return function (this: ResponseHeaders, revision) {
          const header = original.call(this, revision)
          return { ...header, revision: String(newestRevisionOf(header.member_id)) }
        }
      }),
  },
  {
    name: 'a KV response reports the newest revision instead of its own',
    bend: rememberStore,
    install: () =>
      patchMethod(ResponseHeaders.prototype, 'encoded', (original) => {
        return function (this: ResponseHeaders) {
          return original.call(this, newestRevisionOf(this.message(0).member_id))
        }
      }),
  },
]

/** The store of each member, keyed by member ID. */
const stores = new Map<string, Store>()

function rememberStore({ memberId, state }: RecoveredMember): void {
  stores.set(String(memberId), state.store)
}

const newestRevisionOf = (memberId: string): number => stores.get(memberId)?.revision ?? 0

/** Runs `work` so that linearizable reads started in it skip the leadership confirmation. */
function withoutReadIndex<T>(work: () => T): T {
  const restore = patchMethod(Node.prototype, 'linearizable', () => () => Promise.resolve())
  try {
    return work()
  } finally {
    restore()
  }
}
