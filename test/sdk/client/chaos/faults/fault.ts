// This module declares what a fault is, and has the steps that several faults share.
import { setTimeout as delay } from 'node:timers/promises'
import type { ChaosProgram } from '../programs/program.js'
import type { WatchCommand } from '../programs/watch-command.js'
import type { Write } from '../records/ledger.js'
import type { Scene } from '../scene.js'

export interface FaultContext {
  scene: Scene
  programs: readonly ChaosProgram[]
  watchCommand: WatchCommand
  random: (limit: number) => number
  /** The duration of the fault, if it has one. */
  durationMs: number
}

export interface Fault {
  /** Injects the fault, verifies that it has happened, and ends it. */
  inject(context: FaultContext): Promise<void>
  /** The codes of the errors that it may cause, besides those of any outage. */
  errorCodes?: readonly string[]
}

const keyCount = 20

/** Commits transactions that each put or delete up to three keys. */
export async function changeKeys({ scene, random }: FaultContext, count = 5): Promise<void> {
  for (let done = 0; done < count; done++) {
    const first = random(keyCount)
    const writes = Array.from({ length: 1 + random(3) }, (_, offset): Write => {
      return [String((first + offset) % keyCount), random(4) ? String(random(1e9)) : undefined]
    })
    await scene.data.write(writes)
  }
}

/** Disconnects the programs for the duration of the fault, while keys change. */
export function disconnect(context: FaultContext): Promise<void> {
  return context.scene.cluster.whileDisconnected(async () => {
    await changeKeys(context)
    await delay(context.durationMs)
  })
}

export function pick<T>(items: readonly T[], random: FaultContext['random']): T {
  const item = items[random(items.length)]
  if (item === undefined) throw new Error('there is nothing to pick from')
  return item
}
