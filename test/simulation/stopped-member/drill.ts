// `Drill` is the cluster of one run: its members, its seeded workload, and the keys that it must
// have. The subject is the member whose data directory is checked.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Connection } from '../../../src/connection/connection.js'
import { programArgv } from '../../support/programs/program.js'
import { eventually } from '../../support/servers/cluster.js'
import { Choices } from '../salvage/choices.js'
import { Member, type Program } from './member.js'

export interface Programs {
  readonly server: Program
  /** etcd 3.6, which refuses what v2 clients have left. */
  readonly upgrade?: Program | undefined
  /** The minor version before that of `server`. */
  readonly downgrade?: Program | undefined
}

export const callOptions = { deadlineMs: 20_000 }
export const bytes = (text: string): Buffer => Buffer.from(text)

/** Only the keys below this prefix are compared, so that writes in flight can use others. */
const comparedRange = { key: bytes('/app/'), range_end: bytes('/app0') }

export class Drill implements AsyncDisposable {
  readonly dir = mkdtempSync(path.join(tmpdir(), 'stopped-member-'))
  readonly choices: Choices
  readonly programs: Programs
  readonly members: Member[] = []
  /** The keys that the subject must serve. */
  expected = ''
  readonly cleanups: (() => Promise<unknown>)[] = []

  constructor(seed: number, programs: Programs) {
    this.choices = new Choices(seed)
    this.programs = programs
    const command = programArgv().map((arg) => `'${arg}'`)
    mkdirSync(`${this.dir}/bin`)
    writeFileSync(`${this.dir}/bin/tsctl`, `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`, {
      mode: 0o755,
    })
  }

  async addMember(): Promise<Member> {
    const name = `m${this.members.length + 1}`
    const dataDir = `${this.dir}/${name}`
    const member = await Member.create(name, { dataDir, program: this.programs.server })
    this.members.push(member)
    return member
  }

  /** Starts a cluster, runs the workload, and returns the first member. */
  async start({ size = 1, flags = [], prepare }: StartOptions = {}): Promise<Member> {
    const subject = await this.addMember()
    while (this.members.length < size) await this.addMember()
    await prepare?.(subject)
    const cluster = this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()
    const timing = size > 1 ? ['--heartbeat-interval=50', '--election-timeout=500'] : []
    const snapshotCount = `--snapshot-count=${this.choices.pick([10, 25, 10_000])}`
    for (const member of this.members)
      member.flags = [`--initial-cluster=${cluster}`, snapshotCount, ...timing, ...flags]
    await Promise.all(this.members.map((member) => member.start()))
    await this.write(subject)
    return subject
  }

  /** Sends seeded writes, including those that a comparison with the WAL could misjudge. */
  write(member: Member, count = this.choices.between(30, 90)): Promise<void> {
    const { choices } = this
    const key = (): Buffer => bytes(`/app/${choices.below(20)}`)
    const value = (): Buffer =>
      choices.weighted([
        [6, choices.bytes(choices.pick([8, 8, 300]))],
        [2, bytes('repeated')],
        [1, Buffer.concat([choices.bytes(8), Buffer.alloc(1500), choices.bytes(8)])],
      ])
    const compareAndSwap = ({ kv }: Connection): Promise<unknown> => {
      const version = `${choices.below(3)}`
      const compare = [{ key: key(), version }]
      return kv.txn({ compare, success: [{ request_put: { key: key(), value: value() } }] })
    }
    return member.call(async (client) => {
      for (let i = 0; i < count; i++) {
        const send = choices.weighted<() => Promise<unknown>>([
          [12, () => client.kv.put({ key: key(), value: value() })],
          [4, () => compareAndSwap(client)],
          [3, () => client.kv.deleteRange({ key: key() })],
          [1, () => client.kv.deleteRange({ key: bytes('/app/1'), range_end: bytes('/app/15') })],
        ])
        await retry(send)
      }
    })
  }

  put(member: Member, key: string, value: string | Buffer): Promise<unknown> {
    const request = { key: bytes(key), value: Buffer.from(value) }
    return member.call(({ kv }) => retry(() => kv.put(request, callOptions)))
  }

  async readKeys(member: Member, { serializable = false } = {}): Promise<string> {
    const { kvs } = await member.call(({ kv }) =>
      kv.range({ ...comparedRange, serializable }, callOptions),
    )
    return kvs
      .map((it) => `${it.key} ${it.mod_revision} ${it.version} ${it.value.toString('base64')}`)
      .join('\n')
  }

  /** Records the keys that `source` serves, and stops the subject. */
  async stop(subject: Member, { signal, source = subject }: StopOptions = {}): Promise<Member> {
    this.expected = await retry(() => this.readKeys(source))
    await subject.stop(signal)
    return subject
  }

  /** Runs a command line as a user would paste it, and returns its output. */
  async shell(command: string): Promise<string> {
    const env = {
      PATH: `${this.dir}/bin:${process.env.PATH}`,
      XDG_CONFIG_HOME: `${this.dir}/config`,
      XDG_STATE_HOME: `${this.dir}/state`,
    }
    const options = { cwd: this.dir, env }
    return (
      await promisify(execFile)('sh', ['-c', `exec 2>&1; ${command}`], options).catch((error) => {
        throw new Error(`${command}: ${error.stdout}`, { cause: error })
      })
    ).stdout
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.members) await member.stop('SIGKILL')
    for (const cleanup of this.cleanups) await cleanup()
    rmSync(this.dir, { recursive: true })
  }
}

interface StartOptions {
  readonly size?: number
  readonly flags?: readonly string[]
  /** Runs before the subject starts for the first time. */
  readonly prepare?: (subject: Member) => unknown
}

interface StopOptions {
  readonly signal?: NodeJS.Signals
  readonly source?: Member
}

/** Repeats a request that an election, or etcd's delay after a membership change, can reject. */
export async function retry<T>(send: () => Promise<T>): Promise<T> {
  return (await eventually('a request succeeds', async () => ({ result: await send() }))).result
}
