// `Site` is the cluster of one recovery drill: real members, each with a machine of its own, a
// backup agent, and the record of every acknowledged write.
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync } from 'node:fs'
import { shellQuote } from '../../../src/cli/command-line/arguments/shell-quote.js'
import { programArgv } from '../../support/programs/program.js'
import { eventually, waitForSameHash } from '../../support/servers/cluster.js'
import { bytes, callOptions, Drill, retry } from '../stopped-member/drill.js'
import type { Member, Program } from '../stopped-member/member.js'

export const layouts = ['plain', 'linked', 'mounted', 'separate WAL'] as const
export type Layout = (typeof layouts)[number]

export type Variables = Readonly<Record<string, string | undefined>>

interface Write {
  readonly revision: number
  readonly key: string
  /** It is undefined for a deletion. */
  readonly value: string | undefined
}

export class Site extends Drill {
  readonly backupDir = `${this.dir}/backup`
  /** What the operator has run and read, for the report of a failure. */
  readonly transcript: string[] = []
  #writes: Write[] = []
  #writeCount = 0
  /** The highest revision that a client has seen, in any history. */
  #seenRevision = 0
  #agent: ChildProcess | undefined

  static async create(
    seed: number,
    { server, size, layout }: { server: Program; size: number; layout: Layout },
  ): Promise<Site> {
    const site = new Site(seed, { server })
    site.cleanups.push(() => site.stopBackup())
    while (site.members.length < size) await site.#install(await site.addMember(), layout)
    const timing = size > 1 ? ['--heartbeat-interval=50', '--election-timeout=500'] : []
    const snapshotCount = `--snapshot-count=${site.choices.pick([10, 25, 10_000])}`
    for (const member of site.members)
      member.flags = [`--initial-cluster=${site.initialCluster}`, snapshotCount, ...timing]
    return site
  }

  async #install(member: Member, layout: Layout): Promise<void> {
    const machine = this.machineOf(member)
    member.dataDir = `${machine}/data`
    mkdirSync(machine)
    mkdirSync(layout === 'linked' ? `${machine}/disk` : member.dataDir, { mode: 0o700 })
    if (layout === 'linked') symlinkSync(`${machine}/disk`, member.dataDir)
    if (layout === 'separate WAL') member.walDir = `${machine}/wal`
    if (layout !== 'mounted') return
    await this.shell(`mount -t tmpfs -o size=900m,mode=700 none ${member.dataDir}`)
    this.cleanups.push(() => this.shell(`umount -l ${member.dataDir}`))
  }

  get initialCluster(): string {
    return this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
  }

  get endpoints(): string {
    return this.members.map(({ clientUrl }) => clientUrl).join()
  }

  get running(): Member[] {
    return this.members.filter(({ isRunning }) => isRunning)
  }

  get lastRevision(): number {
    return this.#writes.at(-1)?.revision ?? 0
  }

  machineOf({ name }: Member): string {
    return `${this.dir}/machine-${name}`
  }

  named(name: string): Member {
    const member = this.members.find((it) => it.name === name)
    assert(member !== undefined, `there is no member ${name}`)
    return member
  }

  /** Runs commands on a member's machine, and returns their exit code and output. */
  async run(member: Member, commands: string, variables: Variables = {}) {
    const exports = Object.entries(variables).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}=${shellQuote(value)}`,
    )
    const script = shellQuote(commands)
    const text = await this.shell(
      `cd ${this.machineOf(member)} && ${exports.join(' ')} bash --norc -ec ${script}; echo $?`,
    )
    const [, output = '', code] = /^(.*?)(\d+)\n$/s.exec(text) ?? []
    this.transcript.push(`${member.name}$ ${commands}\n${output}`)
    return { code: Number(code), output }
  }

  async startAll(members: readonly Member[] = this.members): Promise<void> {
    await Promise.all(members.filter((it) => !it.isRunning).map((it) => it.start()))
  }

  /** Puts and deletes keys, with and without a leading slash, and waits for the running members. */
  async writeKeys(count: number): Promise<void> {
    const [member] = this.running
    assert(member !== undefined, 'no member runs')
    await member.call(async ({ kv }) => {
      for (let i = 0; i < count; i++) {
        const key = `${this.choices.pick(['/app/', 'flag-'])}${this.choices.below(25)}`
        const isDeletion = this.choices.oneIn(6) && this.#stateAt(this.lastRevision).has(key)
        const value = isDeletion ? undefined : `write ${++this.#writeCount}`.padEnd(300, '.')
        const { header } = await retry<{ header?: { revision: string } | undefined }>(() =>
          value === undefined
            ? kv.deleteRange({ key: bytes(key) }, callOptions)
            : kv.put({ key: bytes(key), value: bytes(value) }, callOptions),
        )
        const revision = Number(header?.revision)
        assert(revision > this.#seenRevision, `revision ${revision} is reused`)
        this.#seenRevision = revision
        this.#writes.push({ revision, key, value })
      }
    })
    await waitForSameHash(this.running.map(({ clientUrl }) => ({ endpoint: clientUrl })))
  }

  /** Starts the backup agent if it does not run, and waits until it has the last write. */
  async backUp(): Promise<void> {
    const [command = '', ...args] = programArgv()
    this.#agent ??= spawn(
      command,
      [...args, '--endpoints', this.endpoints, 'backup', 'follow', this.backupDir],
      { stdio: 'ignore', env: { XDG_CONFIG_HOME: this.dir, XDG_STATE_HOME: this.dir } },
    )
    const check = `tsctl ls --from ${this.backupDir}@${this.lastRevision}`
    await eventually('the backup has the last write', () => this.shell(check))
  }

  async stopBackup(): Promise<void> {
    const agent = this.#agent
    this.#agent = undefined
    if (agent === undefined || agent.exitCode !== null) return
    const closed = once(agent, 'close')
    agent.kill('SIGTERM')
    await closed
  }

  /**
   * Checks that all members are voters of one cluster, with equal hashes and with every write up to
   * `revision`. The writes after it may be lost, but only from the end.
   */
  async checkRecovered(revision: number): Promise<void> {
    const views = []
    for (const member of this.members) {
      assert(member.isRunning, `${member.name} does not run`)
      const { header, members } = await member.call(({ cluster }) => cluster.memberList({}))
      const voters = members.filter(({ isLearner }) => !isLearner).flatMap((it) => it.peerURLs)
      views.push({ clusterId: header?.cluster_id, voters: voters.sort() })
    }
    const voters = this.members.map(({ peerUrl }) => peerUrl).sort()
    for (const view of views) assert.deepEqual(view, { clusterId: views[0]?.clusterId, voters })
    await waitForSameHash(this.members.map(({ clientUrl }) => ({ endpoint: clientUrl })))

    const all = { key: Buffer.of(0), range_end: Buffer.of(0) }
    const { kvs } = await this.named('m1').call(({ kv }) => retry(() => kv.range(all, callOptions)))
    const served = format(new Map(kvs.map((it) => [`${it.key}`, `${it.value}`])))
    const reached = this.#writes.findLast(
      (it) => it.revision >= revision && format(this.#stateAt(it.revision)) === served,
    )
    assert(reached, `the keys are not those of revision ${revision} or later:\n${served}`)
    this.#writes = this.#writes.filter((it) => it.revision <= reached.revision)
  }

  #stateAt(revision: number): Map<string, string> {
    const state = new Map<string, string>()
    for (const { key, value } of this.#writes.filter((it) => it.revision <= revision)) {
      if (value === undefined) state.delete(key)
      else state.set(key, value)
    }
    return state
  }
}

const format = (state: ReadonlyMap<string, string>): string =>
  [...state]
    .map(([key, value]) => `${key}: ${value.replace(/\.+$/, '')} (${value.length} bytes)`)
    .sort()
    .join('\n')
