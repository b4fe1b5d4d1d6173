// This module reproduces what was done manually between the recorded golden cases: adding and
// stopping members, damaging files, and waiting for the cluster to settle.
// fixtures/golden/etcdctl-3.4/README.md lists these steps.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { GoldenCase } from './recording.js'
import { type ReplayContext, runCommand } from './replay.js'
import type { Servers } from './servers.js'

export interface GroupHooks {
  /** Runs before the first case of the group. */
  open(): Promise<void>
  before(testCase: GoldenCase): Promise<void>
  after(testCase: GoldenCase): Promise<void>
}

export function groupHooks(group: string, context: ReplayContext, servers: Servers): GroupHooks {
  const ctl = async (...argv: string[]): Promise<string> => {
    const { stdout } = await runCommand({ argv }, bareCase, { ...context, client: context.hands })
    return stdout.toString()
  }
  const until = async (isTrue: () => Promise<boolean>): Promise<void> => {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      if (await isTrue()) return
      await sleep(50)
    }
    throw new Error('the cluster did not settle')
  }
  const members = async (): Promise<string[][]> =>
    (await ctl('member', 'list'))
      .trim()
      .split('\n')
      .map((line) => line.split(', '))
  const leaders = async (): Promise<Set<string>> => {
    const text = await ctl('endpoint', 'status', `--endpoints=${clusterEndpoints}`, '-w', 'json')
    return new Set([...text.matchAll(/"leader":(\d+)/g)].map(([, id = '']) => id))
  }
  const agreesOnLeader = async (): Promise<boolean> => (await leaders()).size === 1

  async function openCluster(): Promise<void> {
    for (const [id = '', , name = ''] of await members()) context.captured.set(`ID_${name}`, id)
    await ctl('move-leader', `{{ID_m1}}`, `--endpoints=${clusterEndpoints}`)
    await until(agreesOnLeader)
    if (group === 'member') await untilChangeable()
  }

  /** etcd allows a membership change only after the peers have been connected for five seconds. */
  async function untilChangeable(): Promise<void> {
    let added = ''
    await until(async () => {
      servers.skipTime(1_000)
      added = await ctl('member', 'add', 'passing', `--peer-urls=${temporaryPeerUrl}`, '--learner')
      return added.startsWith('Member ')
    })
    await ctl('member', 'remove', /^Member +(\w+) added/.exec(added)?.[1] ?? '')
  }

  const beforeCase: Readonly<Record<string, () => Promise<void>>> = {
    'member/list-learner/simple': async () => {
      let added = ''
      await until(async () => {
        servers.skipTime(1_000)
        added = await ctl('member', 'add', 'm4', `--peer-urls=${m4Url}`, '--learner')
        // This fails within the same second in which the member was last added.
        return added.startsWith('Member ')
      })
      context.captured.set('ID_m4', /^Member +(\w+) added/.exec(added)?.[1] ?? '')
      await servers.start('m4')
    },
    'member/promote/simple': () =>
      until(async () => {
        const text = await ctl('endpoint', 'status', `--endpoints=${m4Endpoint}`, '-w', 'json')
        const [, index] = /"raftIndex":(\d+)/.exec(text) ?? []
        return index !== undefined && text.includes(`"raftAppliedIndex":${index}`)
      }),
    'move-leader/simple': async () => {
      // Remove the members that were added but never started, one at a time, because m9 counts
      // toward the quorum.
      for (const [id = '', status] of await members()) {
        if (status === 'unstarted') await ctl('member', 'remove', id)
      }
    },
    'endpoint/one-down/health-simple': () => servers.stop('m3'),
    'cluster/no-quorum-get': () => servers.stop('m2'),
    'snapshot/save/json': async () => {
      const file = (name: string): string => path.join(context.cwd, name)
      const saved = await readFile(file('snap.db'))
      const corrupt = Buffer.from(saved)
      corrupt[5000] = (saved[5000] ?? 0) ^ 1
      await writeFile(file('garbage.db'), 'not a bolt file'.repeat(400))
      await writeFile(file('nohash.db'), saved.subarray(0, -32))
      await writeFile(file('corrupt.db'), corrupt)
    },
  }
  const captureUnstarted = async (name: string): Promise<void> => {
    const [id = ''] = (await members()).find(([, status]) => status === 'unstarted') ?? []
    context.captured.set(name, id)
  }
  const afterCase: Readonly<Record<string, () => Promise<void>>> = {
    'member/remove/json': () => servers.stop('m4'),
    'member/add/json': () => captureUnstarted('ID_m5'),
    'member/add-unhealthy': async () => {
      // A newer server accepts this member, so remove it again.
      for (const [id = '', status] of await members()) {
        if (status === 'unstarted' && id !== context.captured.get('ID_m5')) {
          await ctl('member', 'remove', id)
        }
      }
    },
    'member/add/fields': () => captureUnstarted('ID_m8'),
  }
  if (group === 'make_mirror') {
    context.effect = () =>
      until(async () => {
        const copied = await ctl('get', '--prefix', '', '--endpoints=127.0.0.1:24201')
        return copied === 'copy/2\nb\ncopy/3\nc\n'
      })
  }
  return {
    open: async () => {
      if (group === 'member' || group === 'endpoint') await openCluster()
    },
    before: async ({ name }) => beforeCase[name]?.(),
    async after({ name }) {
      await afterCase[name]?.()
      if (name.startsWith('move-leader/')) await until(agreesOnLeader)
    },
  }
}

const clusterEndpoints = '127.0.0.1:24200,127.0.0.1:24201,127.0.0.1:24202'
const m4Url = 'http://127.0.0.1:24223'
const m4Endpoint = '127.0.0.1:24203'
/** The peer URL of a temporary member that never starts. Nothing listens there. */
const temporaryPeerUrl = 'http://127.0.0.1:1'

const attemptsMax = 1_000

const bareCase: Pick<GoldenCase, 'env'> = {
  env: { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: '127.0.0.1:24200' },
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
