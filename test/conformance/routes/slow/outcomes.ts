// This module runs all commands in one slow setting. They share a cluster and overlap, because
// they mostly wait. Each run has a link of its own, which counts its calls.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { hexId } from '../../../../src/protocol/etcd/ids.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { type RelayedCall, startSlowLink } from '../../../support/network/slow-link.js'
import { programArgv } from '../../../support/programs/program.js'
import type { Login } from '../logins.js'
import { createKeyAndLease, putLargeKeys, type SlowCommand, slowCommands } from './commands.js'
import { type SlowMembers, type SlowSetting, startSlowMembers } from './settings.js'

type ToolName = 'tsctl' | 'etcdctl'

export interface Outcome {
  /** It is null if the command had to be killed. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  readonly calls: readonly RelayedCall[]
}

export type Outcomes = Map<SlowCommand, Record<ToolName, Outcome>>

/** Commands start one after another, so that their processes do not starve the members. */
const staggerMs = 500

/** Each login has a cluster. No command starts until all are prepared, which would stall links. */
export async function runSlowCommands(
  setting: SlowSetting,
  logins: readonly Login[],
): Promise<Map<Login, Outcomes>> {
  const clusters: SlowMembers[] = []
  try {
    const prepared = []
    for (const login of logins) {
      const members = await startSlowMembers(setting, login)
      clusters.push(members)
      prepared.push({ login, members, runs: await prepareRuns(members, setting, login) })
    }
    const results = prepared.map(async ({ login, members, runs }) => {
      members.slowDown()
      return [login, await startRuns(runs)] as const
    })
    return new Map(await Promise.all(results))
  } finally {
    await Promise.all(clusters.map((members) => members[Symbol.asyncDispose]()))
  }
}

type Runs = { readonly command: SlowCommand } & Record<ToolName, () => Promise<Outcome>>

async function prepareRuns(
  members: SlowMembers,
  setting: SlowSetting,
  login: Login,
): Promise<Runs[]> {
  const [, m2, m3] = members.all
  await members.restoreLeader()
  await putLargeKeys(m2.connection)

  /** Creates the data of a run while the disks are fast, and returns a function that starts it. */
  async function prepare(command: SlowCommand, tool: ToolName): Promise<() => Promise<Outcome>> {
    const name = `${tool}-${slowCommands.indexOf(command)}`
    const fixture = {
      ...(await createKeyAndLease(m2.connection, name)),
      file: path.join(m3.process.dataDir, '..', `${name}.db`),
      follower: hexId(m3.id),
    }
    const args = ((tool === 'etcdctl' && command.etcdctlArgs) || command.args)(fixture)
    const ports = command.runsAlone
      ? members.all.map(({ advertisedUrl }) => Number(new URL(advertisedUrl).port))
      : await freePorts(3)
    const relays = members.all.map(({ endpoint }, at) => ({
      port: ports[at] ?? 0,
      target: endpoint,
    }))
    // etcdctl takes a snapshot from exactly one endpoint.
    if (command.name === 'snapshot save') relays.length = 1
    const execute = prepareProcess([
      // At their usual priority, all commands together would stall the links.
      ...(command.keepsPriority ? [] : ['nice']),
      ...(tool === 'tsctl' ? programArgv() : ['etcdctl']),
      `--endpoints=${relays.map(({ port }) => `127.0.0.1:${port}`)}`,
      '--dial-timeout=30s',
      ...(command.hasDefaultTimeout?.(setting) ? [] : ['--command-timeout=30s']),
      ...Object.entries(login.flags).map(([flag, value]) => `--${flag}=${value}`),
      ...(typeof args === 'string' ? args.split(' ') : args),
    ])
    return async () => {
      if (command.runsAlone) await members.restoreLeader()
      using link = await startSlowLink(relays, setting.link ?? {})
      return { ...(await execute(command.stdin?.(fixture) ?? '')), calls: link.calls }
    }
  }

  return Promise.all(
    slowCommands.map(async (command) => ({
      command,
      etcdctl: await prepare(command, 'etcdctl'),
      tsctl: await prepare(command, 'tsctl'),
    })),
  )
}

async function startRuns(runs: readonly Runs[]): Promise<Outcomes> {
  const outcomes: Outcomes = new Map()
  const overlapping = runs.filter(({ command }) => !command.runsAlone)
  await Promise.all(
    overlapping.map(async (run, index) => {
      await delay(index * staggerMs)
      const [etcdctl, tsctl] = await Promise.all([run.etcdctl(), run.tsctl()])
      outcomes.set(run.command, { etcdctl, tsctl })
    }),
  )
  for (const { command, etcdctl, tsctl } of runs.filter((run) => run.command.runsAlone)) {
    outcomes.set(command, { etcdctl: await etcdctl(), tsctl: await tsctl() })
  }
  return outcomes
}

/** This limit only ends a command that hangs. */
const killAfterMs = 90_000

/**
 * Returns a function that runs the command, whose shell already waits for a line of input. Starting
 * a process blocks this one, and so would stall the links. tsctl runs as a process, because only
 * that uses its fast path.
 */
function prepareProcess(argv: readonly string[]) {
  const env = { PATH: process.env.PATH }
  const child = spawn('sh', ['-c', 'read -r _ && exec "$@"', 'sh', ...argv], { env })
  const ended = Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return async (stdin: string) => {
    child.stdin.on('error', () => {}).end(`\n${stdin}`)
    const timer = setTimeout(() => child.kill('SIGKILL'), killAfterMs)
    const [stdout, stderr] = await ended.finally(() => clearTimeout(timer))
    return { code: child.exitCode, stdout, stderr }
  }
}
