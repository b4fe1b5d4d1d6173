// `LockCommand` is one run of `tsctl lock`. Its child process prints the fencing token, waits for a
// line from a named pipe, and confirms it. The confirmation shows that the child was still running,
// and therefore under the lock, when the line was sent.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { closeSync, openSync, writeSync } from 'node:fs'
import path from 'node:path'
import { type Scene, sharedLock } from '../scene.js'
import { CommandProcess } from './command-process.js'

const script = 'echo "$ETCD_LOCK_REV"; read line < "$0" && echo confirmed'

/** The error codes that correspond to the messages with which the command may fail. */
const exitReasons = {
  leaseNotFound: /session (is )?expired|lease not found/,
  authFailed: /authentication failed/,
  permissionDenied: /permission denied/,
}

export class LockCommand implements AsyncDisposable {
  readonly #scene: Scene
  readonly #process: CommandProcess
  readonly #pipe: number
  #acquired: { token: number; fromMs: number } | undefined
  #releasedAtMs: number | undefined

  constructor(scene: Scene, { name = sharedLock, ttlSeconds = 2 } = {}) {
    this.#scene = scene
    const pipeFile = path.join(scene.dir, randomUUID())
    execFileSync('mkfifo', [pipeFile])
    // Opening a named pipe for both directions does not wait for the other end.
    this.#pipe = openSync(pipeFile, 'r+')
    const args = ['lock', name, `--ttl=${ttlSeconds}`, '--', 'sh', '-c', script, pipeFile]
    this.#process = new CommandProcess(scene, args, (line) => {
      if (line !== 'confirmed') this.#acquired = { token: Number(line), fromMs: performance.now() }
      else if (name === sharedLock) this.#recordHold()
    })
  }

  /** Waits until the command holds the lock or has ended, and returns whether it got the lock. */
  async acquire(): Promise<boolean> {
    const isDone = (): boolean => this.#acquired !== undefined || this.#process.hasEnded
    await this.#scene.journal.waitFor('tsctl lock to get the lock', isDone)
    return this.#acquired !== undefined
  }

  /** Lets the child exit once it runs, and checks how the command ends. */
  async finish(): Promise<void> {
    const { journal } = this.#scene
    const process = this.#process
    const hadLock = await this.acquire()
    this.#releasedAtMs = performance.now()
    writeSync(this.#pipe, '\n')
    await journal.settle('tsctl lock to end', process.ended)
    if (process.exitCode === 0) return assert(hadLock, 'tsctl lock succeeded without its command')
    const { errorText } = process
    const [code] = Object.entries(exitReasons).find(([, text]) => text.test(errorText)) ?? []
    const error = Object.assign(new Error(errorText), { code })
    journal.reportError('tsctl lock', error, ['leaseNotFound'])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The line ends a child that is still waiting.
    writeSync(this.#pipe, '\n')
    await this.#process.kill()
    closeSync(this.#pipe)
  }

  #recordHold(): void {
    const toMs = this.#releasedAtMs
    if (this.#acquired === undefined || toMs === undefined) return
    this.#scene.locks.add({ holder: 'tsctl lock', kind: 'command', ...this.#acquired, toMs })
    this.#scene.journal.count('locks held by commands')
  }
}
