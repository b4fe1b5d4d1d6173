// This module follows what `doctor --from` prints, line by line, as a person under stress would. It
// pastes every command unchanged, and fails on a step that it does not understand.
import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { eventually } from '../../support/servers/cluster.js'
import type { Member } from '../stopped-member/member.js'
import type { Site } from './site.js'

export const walFlags = ({ walDir }: Member): string => (walDir ? ` --wal-dir ${walDir}` : '')

export class Operator {
  readonly #site: Site
  /** The members that do not start, because their files are damaged. */
  readonly damaged = new Set<Member>()
  /** The remedies that were followed. */
  readonly plans: string[] = []

  constructor(site: Site) {
    this.#site = site
  }

  /** Checks each member that is still damaged, and follows its remedy. */
  async recover(): Promise<void> {
    for (const member of this.damaged) {
      if (!existsSync(`${member.dataDir}/member`)) continue
      await this.runDoctor(member, `tsctl doctor --from ${member.dataDir}${walFlags(member)}`)
    }
    assert.deepEqual(
      [...this.damaged].map(({ name }) => name),
      [],
      'members are still damaged',
    )
  }

  async runDoctor(member: Member, command: string): Promise<void> {
    const { code, output } = await this.#site.run(member, command)
    assert.equal(code, 1, 'doctor reports the damage')
    const lines = output.split('\n').flatMap((line) => /^ {24}\s*(.*)/.exec(line)?.[1] ?? [])
    const toStart = /^start (.*) if you can, and run this command again$/m.exec(lines.join('\n'))
    const startable = this.#membersIn(toStart?.[1] ?? '').filter((it) => !this.damaged.has(it))
    if (startable.length > 0) {
      for (const other of startable) if (!other.isRunning) other.spawn()
      const others = this.#site.running
      // Without a quorum, etcd up to 3.5 never begins to serve.
      if (others.length > this.#site.members.length / 2) {
        await Promise.all(others.map((other) => other.waitUntilServing()))
        return this.runDoctor(member, command)
      }
    }
    await this.#follow(member, lines)
  }

  async #follow(home: Member, lines: readonly string[]): Promise<void> {
    const site = this.#site
    let machine = home
    let file = ''
    for (const line of lines) {
      const step = /^\d\. (.*)/.exec(line)?.[1]
      const place = /^on (m\d)/.exec(line)?.[1]
      if (place !== undefined) machine = site.named(place)
      else if (step !== undefined) {
        machine = home
        await this.#doStep(step, { home, lines, file })
      } else if (/^tsctl .*doctor --from/.test(line)) await this.runDoctor(home, line)
      else if (/^tsctl .*member replace/.test(line)) {
        await this.join(home, line)
        this.plans.push('replace')
      } else if (line.startsWith('tsctl ')) {
        const variables = { DATA_DIR: machine.dataDir, WAL_DIR: machine.walDir }
        const { code } = await site.run(machine, line, variables)
        const isInexact = line.includes('--salvage') && lines.some((it) => /exits with 7/.test(it))
        assert.equal(code, isInexact ? 7 : 0, `the exit code of: ${line}`)
        file = /snapshot save (\S+)/.exec(line)?.[1] ?? file
        if (line.includes('snapshot restore')) this.damaged.delete(machine)
      } else if (line.startsWith('restore the cluster from')) this.plans.push(describeSource(line))
    }
  }

  async #doStep(
    step: string,
    { home, lines, file }: { home: Member; lines: readonly string[]; file: string },
  ): Promise<void> {
    const site = this.#site
    const here = site.machineOf(home)
    if (step.startsWith('stop etcd on')) {
      for (const member of this.#membersIn(step)) await member.stop()
    } else if (step.startsWith('start etcd on')) await site.startAll(this.#membersIn(step))
    else if (step.startsWith('copy their data directories')) {
      for (const [, name = '', dir] of lines.join('\n').matchAll(/--member-dir (\w+)=(\S+)/g)) {
        const { dataDir, walDir } = site.named(name)
        mkdirSync(`${here}/${dir}`)
        cpSync(realpathSync(dataDir), `${here}/${dir}`, { recursive: true })
        if (walDir !== undefined && existsSync(`${dataDir}/member`))
          cpSync(walDir, `${here}/${dir}/member/wal`, { recursive: true })
      }
    } else if (step.startsWith('copy the file to every member')) {
      for (const other of site.members.filter((it) => it !== home))
        cpSync(path.resolve(here, file), `${site.machineOf(other)}/${path.basename(file)}`)
    } else
      assert.match(
        step,
        /:$|^the new cluster does not have/,
        'a step is either understood, or introduces a command',
      )
  }

  /** Runs a command that adds the member as a learner, and then starts and promotes it. */
  async join(member: Member, command: string): Promise<void> {
    const output = await this.#runUntilAccepted(member, command)
    const cluster = /^ETCD_INITIAL_CLUSTER="(.*)"$/m.exec(output)?.[1]
    await member.start([`--initial-cluster=${cluster}`, '--initial-cluster-state=existing'])
    const promote =
      /tsctl .*member promote.*/.exec(output)?.[0] ??
      command.replace(/member add .*/, `member promote ${member.name}`)
    await this.#runUntilAccepted(member, promote)
    this.damaged.delete(member)
  }

  /** etcd rejects a membership change for 5 seconds after a member has connected. */
  #runUntilAccepted(member: Member, command: string): Promise<string> {
    return eventually(command, async () => {
      const { code, output } = await this.#site.run(member, command)
      return code === 0 ? output : undefined
    })
  }

  #membersIn(text: string): Member[] {
    return [...text.matchAll(/\bm\d\b/g)].map(([name]) => this.#site.named(name))
  }
}

const describeSource = (line: string): string =>
  /the WAL of/.test(line)
    ? `restore from ${/backup/.test(line) ? 'the backup' : 'a database'} and another WAL`
    : `restore from ${/backup/.test(line) ? 'the backup' : 'a member'}`
