// `SimulatedProcess` is one run of a command in the backup simulation. Each of its file operations
// and requests takes some time, and it can be killed at any of them.
import type { Clock } from '../../../src/platform/time/clock.js'
import { clockOf, Lifetime, type VirtualTime } from '../virtual-time.js'

/** The machine on which all processes run. */
export interface Machine {
  readonly time: VirtualTime
  /** Returns the time on the machine's clock, which may be wrong. */
  wall(): number
  random(limit: number): number
}

/** A shared promise would keep everything that waits for it in memory, from seed to seed. */
const never = (): Promise<never> => new Promise(() => {})

export class SimulatedProcess {
  readonly clock: Clock
  readonly lifetime: Lifetime
  readonly random: Machine['random']
  #operationsLeft = Number.POSITIVE_INFINITY

  constructor(machine: Machine) {
    this.random = machine.random
    this.lifetime = new Lifetime(machine.time, machine.random)
    this.clock = { ...clockOf(this.lifetime, machine.time), wall: machine.wall }
  }

  killAfter(operations: number): void {
    this.#operationsLeft = operations
  }

  /** It never resolves once the process has been killed. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.lifetime.after(ms, resolve))
  }

  /** Waits for the duration of one operation. Most take no time, which keeps the run fast. */
  async delay(): Promise<void> {
    const { hasEnded, isPaused } = this.lifetime
    if (hasEnded || isPaused || this.random(4) === 0) await this.sleep(this.random(12))
  }

  /** Returns `target` with every asynchronous method as an operation of this process. */
  own<Target extends object>(target: Target): Target {
    return new Proxy(target, {
      get: (_, name) => {
        const member: unknown = Reflect.get(target, name)
        if (typeof member !== 'function') return member
        if (name === 'createUpload')
          return (object: string) => this.own(member.call(target, object))
        return async (...args: unknown[]) => {
          await this.delay()
          if (this.#operationsLeft-- > 0) {
            const result = await member.apply(target, args)
            return name === 'open' ? this.own(result) : result
          }
          // A killed write to a file leaves some of its bytes.
          const [buffers, position] = args
          if (name === 'write' && Array.isArray(buffers)) {
            const bytes = Buffer.concat(buffers)
            await member.call(target, [bytes.subarray(0, this.random(bytes.length))], position)
          }
          this.lifetime.end()
          return never()
        }
      },
    })
  }
}
