// `WatchCommand` keeps `tsctl watch --state` running, as a service manager would. It checks the
// output and the state file of every process against the ledger.
import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import {
  changesAfter,
  checkDelivery,
  type Delivery,
  formatChange,
  isSameChange,
  type KeyChange,
  positionOf,
} from '../records/history.js'
import type { Scene } from '../scene.js'
import { CommandProcess } from './command-process.js'

const name = 'tsctl watch'

/** The error codes that correspond to the messages with which the command may exit. */
const exitReasons = {
  historyChanged: /restored/,
  compacted: /compacted/,
  authFailed: /authentication failed/,
  permissionDenied: /permission denied/,
}

interface WatchRun {
  process: CommandProcess
  delivery: Delivery
  /** The ledger's number of restores when the process started. */
  restoreCount: number
}

export class WatchCommand implements AsyncDisposable {
  readonly #scene: Scene
  readonly #stateFile: string
  #run: WatchRun | undefined

  constructor(scene: Scene) {
    this.#scene = scene
    this.#stateFile = path.join(scene.dir, 'watch.state')
  }

  get isUpToDate(): boolean {
    return isSameChange(this.#run?.delivery.changes.at(-1), this.#scene.data.history.at(-1))
  }

  /**
   * Waits until the command has printed the ledger's last change, and checks all before it. A
   * process that has ended is checked and replaced.
   */
  async verify(): Promise<void> {
    const { journal, data } = this.#scene
    await journal.waitFor(`${name} to catch up`, async () => {
      if (this.isUpToDate) return true
      if (this.#run === undefined) await this.#startBeforeLastChange()
      else if (this.#run.process.hasEnded) await this.#restart(this.#run)
      return false
    })
    if (this.#run !== undefined) checkDelivery(name, this.#run.delivery, [data.history])
  }

  /** Kills the process. The next `verify()` starts another one with the same state file. */
  async kill(): Promise<void> {
    await this.#run?.process.kill()
  }

  describe(): string {
    return `${name} last printed ${formatChange(this.#run?.delivery.changes.at(-1))}`
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill()
  }

  async #restart({ process, delivery, restoreCount }: WatchRun): Promise<void> {
    const { data, journal } = this.#scene
    checkDelivery(name, delivery, data.histories)
    const isKilled = process.exitCode === null
    const code = isKilled ? undefined : this.#checkExit(process)
    journal.count(isKilled ? 'watch commands killed' : 'watch commands that failed')
    if (data.restoreCount > restoreCount) return this.#startBeforeLastChange()
    const saved = Number(await readFile(this.#stateFile, 'utf8'))
    const printed = positionOf(delivery)
    const [next] = changesAfter(data.history, printed)
    assert(saved < (next?.revision ?? Infinity), `${name} saved ${saved}, but printed ${printed}`)
    // Only a process that was killed may repeat what it has printed.
    assert(isKilled || saved >= printed, `${name} printed ${printed}, but saved ${saved}`)
    if (code !== 'compacted') return this.#start(saved)
    assert(this.#scene.isCompactedAfter(saved), `${name} was refused after revision ${saved}`)
    return this.#startBeforeLastChange()
  }

  /** Checks that a fault explains the exit of a process, and returns the code of its error. */
  #checkExit({ exitCode, errorText }: CommandProcess): string | undefined {
    assert(exitCode !== 0, `${name} ended without an error`)
    const [code] = Object.entries(exitReasons).find(([, text]) => text.test(errorText)) ?? []
    const error = Object.assign(new Error(errorText), { code })
    this.#scene.journal.reportError(name, error)
    return code
  }

  /** Skips the changes so far except the last, as an operator does after a reported gap. */
  async #startBeforeLastChange(): Promise<void> {
    const revision = this.#scene.data.revision - 1
    await writeFile(this.#stateFile, `${revision}\n`)
    this.#start(revision)
  }

  #start(afterRevision: number): void {
    const { data, journal } = this.#scene
    const changes: KeyChange[] = []
    const args = ['watch', data.prefix, '--prefix', `--state=${this.#stateFile}`, '-w', 'jsonl']
    const process = new CommandProcess(this.#scene, args, (line) => {
      const { event, key, value, modRevision: revision } = JSON.parse(line)
      changes.push({ revision, key, value: event === 'PUT' ? value : undefined })
      journal.count('changes checked')
    })
    this.#run = { process, delivery: { afterRevision, changes }, restoreCount: data.restoreCount }
  }
}
