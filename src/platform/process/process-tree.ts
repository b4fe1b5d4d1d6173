// `ProcessTree` tracks a child process and all the processes that it has started.
//
// The child stays in our process group, so that it keeps the terminal, and so that a signal for the
// group reaches it even if it is SIGKILL. The group therefore does not identify the tree. Neither
// do the parents alone, because an orphan gets a new one. A process is a member in these cases:
//
//   - It is the child, or its parent is a member.
//   - It is in our session or the child's, and has inherited the marker in its environment.
//   - It is in one of those sessions, and an earlier scan found it. This covers a process whose
//     environment is cleared, overwritten or unreadable, as with `env -i` or sudo.
//
// So a daemon, which is an orphan in a session of its own, is not a member. The exception is
// a process that becomes such an orphan after `retainMembers()`.
import type { Clock } from '../time/clock.js'
import { listProcesses, type MarkedChild, type ProcessInfo, runTool } from './process-list.js'
import { processExists } from './process-state.js'

/** The operations on processes that `ProcessTree` needs. */
export interface ProcessControl {
  readonly platform: NodeJS.Platform
  readonly ownPid: number
  list(child: MarkedChild): Promise<readonly ProcessInfo[] | undefined>
  exists(pid: number): boolean
  /** Sends a signal. A process that has already exited is not an error. */
  kill(pid: number, signal: NodeJS.Signals): void
  /** Runs a system tool and returns its output, or undefined if it fails. */
  runTool(file: string, args: readonly string[]): Promise<string | undefined>
}

interface ProcessTreeOptions {
  /** The child. Once it has exited, its ID may belong to another process. */
  readonly root: { readonly pid: number; isRunning(): boolean }
  /** A unique text in the environment of the child. */
  readonly marker: string
  readonly clock: Clock
}

export interface TreeMember {
  readonly pid: number
  /** Whether it receives the signals that are sent to our process group. */
  readonly isInOwnGroup: boolean
}

interface ScanResult {
  readonly members: TreeMember[]
  /** Whether a new process may be a member whose marker could not be read. */
  readonly isInDoubt: boolean
}

const pollIntervalMs = 50

/** A process that outlasts SIGKILL for this long belongs to another user, or waits for a disk. */
const killTimeoutMs = 1000

export class ProcessTree {
  readonly #options: ProcessTreeOptions
  readonly #control: ProcessControl
  /** The members that the last scan found, by ID. */
  #known = new Map<number, ProcessInfo>()
  /** Once set, a known member stays one even in another session. */
  #retainsMembers = false
  /** The processes whose environment the last scan could not read. */
  #unreadable = new Set<number>()
  /** The number of scans that have found no member and no reason for doubt, since one found any. */
  #emptyScanCount = 0
  #lastScan: Promise<unknown> = Promise.resolve()

  constructor(options: ProcessTreeOptions, control: ProcessControl = systemProcesses) {
    this.#options = options
    this.#control = control
  }

  /** Returns the running members. On Windows, only the child itself is known. */
  scan(): Promise<TreeMember[]> {
    // Scans run in sequence, so that an older list cannot replace a newer one.
    const members = this.#lastScan.then(async () => {
      const { members, isInDoubt } = await this.#findMembers()
      if (members.length > 0) this.#emptyScanCount = 0
      else if (!isInDoubt) this.#emptyScanCount++
      return members
    })
    this.#lastScan = members
    return members
  }

  /**
   * Keeps every known member from now on, even if it has a session of its own and its parent exits.
   * The end of the parent is then no sign of a daemon, because the job is being stopped.
   */
  retainMembers(): void {
    this.#retainsMembers = true
  }

  /** Sends a signal once to each member that `includes` selects. */
  async signal(signal: NodeJS.Signals, includes = (_member: TreeMember) => true): Promise<void> {
    this.#send(signal, (await this.scan()).filter(includes))
  }

  /** Resolves when no member is running, or when `signal` is aborted. */
  async waitUntilEmpty(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !this.#isEmpty) {
      await this.#pause(pollIntervalMs)
      await this.scan()
    }
  }

  /**
   * Sends SIGTERM to all members, and SIGKILL to those that run `graceMs` later. Windows has no
   * SIGTERM, so they are killed immediately there.
   */
  async terminate(graceMs: number): Promise<void> {
    if (this.#control.platform === 'win32') return this.#terminateOnWindows()
    const { clock } = this.#options
    const killAtMs = clock.now() + graceMs
    let members = await this.scan()
    this.retainMembers()
    this.#send('SIGTERM', members)
    while (!this.#isEmpty) {
      await this.#pause(Math.max(0, Math.min(killAtMs - clock.now(), pollIntervalMs)))
      // A scan takes time, so the known members are killed before it, and new ones after it.
      const isDue = clock.now() >= killAtMs
      if (isDue) this.#send('SIGKILL', members)
      members = await this.scan()
      if (isDue) this.#send('SIGKILL', members)
      if (isDue && clock.now() >= killAtMs + killTimeoutMs) return
    }
  }

  /** One scan is not enough, because it cannot read all processes at the same moment. */
  get #isEmpty(): boolean {
    return this.#emptyScanCount >= 2
  }

  async #terminateOnWindows(): Promise<void> {
    const { root } = this.#options
    if (!root.isRunning()) return
    const output = await this.#control.runTool('taskkill', ['/PID', `${root.pid}`, '/T', '/F'])
    if (output === undefined) this.#control.kill(root.pid, 'SIGKILL')
  }

  async #findMembers(): Promise<ScanResult> {
    const { root, marker } = this.#options
    const control = this.#control
    if (control.platform === 'win32') return this.#knownMembers()
    const processes = await control.list({ pid: root.pid, marker }).catch(() => undefined)
    const own = processes?.find(({ pid }) => pid === control.ownPid)
    if (processes === undefined || own === undefined) return this.#knownMembers()
    const isMember = ({ pid, session, startTime, hasMarker }: ProcessInfo): boolean => {
      if (pid === root.pid && root.isRunning()) return true
      const isKnown = this.#known.get(pid)?.startTime === startTime
      const isAttached = session === own.session || session === root.pid
      return isAttached ? isKnown || hasMarker === true : isKnown && this.#retainsMembers
    }
    const members = new Set(processes.filter(isMember))
    // The loop also visits the processes that it adds to the set.
    for (const { pid } of members) {
      for (const other of processes) if (other.parent === pid) members.add(other)
    }
    this.#known = new Map([...members].map((member) => [member.pid, member]))
    const unreadable = processes.filter((it) => it.hasMarker === undefined).map(({ pid }) => pid)
    const isInDoubt = unreadable.some((pid) => !this.#unreadable.has(pid))
    this.#unreadable = new Set(unreadable)
    const toMember = ({ pid, group }: ProcessInfo) => ({ pid, isInOwnGroup: group === own.group })
    return { members: [...members].map(toMember), isInDoubt }
  }

  /** Returns the members that can be found without a list of processes. */
  #knownMembers(): ScanResult {
    const { root } = this.#options
    const others = [...this.#known.keys()].filter(
      (pid) => pid !== root.pid && this.#control.exists(pid),
    )
    const pids = root.isRunning() ? [root.pid, ...others] : others
    return { members: pids.map((pid) => ({ pid, isInOwnGroup: true })), isInDoubt: false }
  }

  #send(signal: NodeJS.Signals, members: readonly TreeMember[]): void {
    for (const { pid } of members) this.#control.kill(pid, signal)
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#options.clock.after(delayMs, resolve).hold?.())
  }
}

/** The real processes of this machine. */
const systemProcesses: ProcessControl = {
  get platform() {
    return process.platform
  },
  ownPid: process.pid,
  list: listProcesses,
  exists: processExists,
  kill(pid, signal) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has exited, or belongs to another user, as under sudo, which forwards signals
      // to its child.
    }
  },
  runTool,
}
