// This module runs processes that compete for a lock and that a test can kill or suspend. It checks
// their output against two guarantees: no two of them consider themselves the holder at the same
// time, and no acknowledged write is lost.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'

const program = path.join(import.meta.dirname, 'lock-holder.mjs')

/** The interval during which a process certainly considered itself the holder of the lock. */
export interface LockHold {
  holder: string
  fromMs: number
  toMs: number
}

export class LockHolders {
  readonly #endpoints: string
  readonly #all: Holder[] = []

  constructor(endpoints: readonly string[], count: number) {
    this.#endpoints = endpoints.join(',')
    for (let at = 0; at < count; at++) this.#add()
  }

  /** How often the lock was taken, and how many writes were acknowledged under it. */
  get counts(): { holds: number; writes: number } {
    return { holds: this.#holds().length, writes: this.#written().length }
  }

  get running(): readonly Holder[] {
    return this.#all.filter(({ isRunning }) => isRunning)
  }

  /** The running process that most recently reported holding the lock. */
  get current(): Holder | undefined {
    const lastMs = ({ holds }: Holder) => [...holds.values()].at(-1)?.toMs ?? 0
    return [...this.running].sort((a, b) => lastMs(b) - lastMs(a))[0]
  }

  /** Kills the holder and starts a new one. */
  async replace(holder: Holder): Promise<void> {
    await holder.kill()
    this.#add()
  }

  async stop(): Promise<void> {
    await Promise.all(this.running.map((holder) => holder.kill()))
  }

  /**
   * Checks both guarantees. `storedKeys` holds all keys with the prefix `by/` after the holders
   * have exited.
   * @throws AssertionError
   */
  check(storedKeys: ReadonlySet<string>): void {
    checkHolds(this.#holds())
    assert.deepEqual(
      this.#written().filter((key) => !storedKeys.has(key)),
      [],
      'acknowledged writes are lost',
    )
  }

  #written(): string[] {
    return this.#all.flatMap(({ written }) => written)
  }

  #holds(): LockHold[] {
    return this.#all.flatMap(({ holds }) => [...holds.values()])
  }

  #add(): void {
    this.#all.push(new Holder(`h${this.#all.length + 1}`, this.#endpoints))
  }
}

export class Holder {
  readonly name: string
  readonly holds = new Map<string, LockHold>()
  /** Keys of writes that were acknowledged. */
  readonly written: string[] = []
  readonly #child: ChildProcess
  readonly #closed: Promise<unknown>

  constructor(name: string, endpoints: string) {
    this.name = name
    const stdio = ['pipe', 'pipe', 'inherit'] as const
    const child = spawn(process.execPath, [program, endpoints, name], { stdio: [...stdio] })
    this.#child = child
    this.#closed = once(child, 'close')
    if (child.stdout === null) throw new Error('stdout is not a pipe')
    createInterface({ input: child.stdout }).on('line', (line) => this.#parseLine(line))
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  suspend(): void {
    this.#child.kill('SIGSTOP')
  }

  resume(): void {
    this.#child.kill('SIGCONT')
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#closed
  }

  #parseLine(line: string): void {
    const [what, first = '', from, to] = line.split(' ')
    if (what === 'wrote') this.written.push(first)
    if (what !== 'held') return
    const existing = this.holds.get(first)
    if (existing === undefined) {
      this.holds.set(first, { holder: this.name, fromMs: Number(to), toMs: Number(to) })
    } else existing.toMs = Math.max(existing.toMs, Number(from))
  }
}

/** @throws AssertionError if two holds overlap */
export function checkHolds(holds: readonly LockHold[]): void {
  const sorted = [...holds].sort((a, b) => a.fromMs - b.fromMs)
  let last: LockHold | undefined
  for (const hold of sorted) {
    const isFree = last === undefined || hold.fromMs >= last.toMs
    assert(isFree, `held twice: ${formatHold(last)}, and ${formatHold(hold)}`)
    last = hold
  }
}

function formatHold(hold: LockHold | undefined): string {
  return `by ${hold?.holder} from ${hold?.fromMs.toFixed(1)} to ${hold?.toMs.toFixed(1)} ms`
}
