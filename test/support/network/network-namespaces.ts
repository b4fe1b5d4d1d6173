// This module simulates machines with Linux network namespaces, which requires root and `ip`. Each
// machine has a link to one switch, and a test can disconnect it. The host's own network is not
// touched; programs inside are reached through Unix sockets.
//
//     namespace NAME-0 [eth0 10.77.0.1] ──── v0 ┐
//     namespace NAME-1 [eth0 10.77.0.2] ──── v1 ┼ switch, in namespace NAME-hub
//     namespace NAME-2 [eth0 10.77.0.3] ──── v2 ┘
import { execFileSync } from 'node:child_process'

export interface NamespaceMachines extends Disposable {
  address(at: number): string
  /** Returns the command prefix that runs a program on that machine. */
  within(at: number): readonly string[]
  disconnect(at: number): void
  reconnect(at: number): void
}

const ip = (...args: string[]): void => {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] })
}

/** Returns why namespaces cannot be created here, or undefined if they can. */
export function namespacesSkipReason(): string | undefined {
  if (process.platform !== 'linux') return 'network namespaces require Linux'
  const name = `probe-${process.pid}`
  try {
    ip('netns', 'add', name)
    ip('netns', 'del', name)
    return undefined
  } catch {
    return 'ip netns add does not work here: root and iproute2 are needed'
  }
}

export function startMachines(count: number): NamespaceMachines {
  const name = `test-${process.pid}-${++networkCount}`
  const hub = `${name}-hub`
  const namespaces = Array.from({ length: count }, (_, at) => `${name}-${at}`)
  const address = (at: number) => `10.77.0.${at + 1}`
  // Deleting a namespace deletes the veth ends in it, and deleting one end deletes the other.
  const remove = () => {
    for (const space of [...namespaces, hub]) {
      try {
        ip('netns', 'del', space)
      } catch {
        // The namespace was never created.
      }
    }
  }
  try {
    ip('netns', 'add', hub)
    ip('-n', hub, 'link', 'add', 'switch', 'type', 'bridge')
    ip('-n', hub, 'link', 'set', 'switch', 'up')
    for (const [at, space] of namespaces.entries()) {
      ip('netns', 'add', space)
      const peer = ['peer', 'name', 'eth0', 'netns', space]
      ip('-n', hub, 'link', 'add', `v${at}`, 'type', 'veth', ...peer)
      ip('-n', hub, 'link', 'set', `v${at}`, 'master', 'switch', 'up')
      ip('-n', space, 'addr', 'add', `${address(at)}/24`, 'dev', 'eth0')
      ip('-n', space, 'link', 'set', 'lo', 'up')
      ip('-n', space, 'link', 'set', 'eth0', 'up')
    }
  } catch (error) {
    remove()
    throw error
  }
  return {
    address,
    within: (at) => ['ip', 'netns', 'exec', namespaces[at] ?? ''],
    disconnect: (at) => ip('-n', hub, 'link', 'set', `v${at}`, 'down'),
    reconnect: (at) => ip('-n', hub, 'link', 'set', `v${at}`, 'up'),
    [Symbol.dispose]: remove,
  }
}

let networkCount = 0
