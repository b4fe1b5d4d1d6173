// Runs the complete programs from the manual on three-member clusters of the bundled server and of
// a real etcd. They must print the documented output even while members are killed or suspended.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { transform } from 'esbuild'
import { beforeAll, describe, expect, test } from 'vitest'
import { Etcd } from '../../src/sdk/client/client.js'
import {
  type ClusterMember,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../support/servers/cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

let programs: string[]

beforeAll(async () => {
  const page = await readFile(
    path.join(import.meta.dirname, '../../docs/guides/client-examples.md'),
    'utf8',
  )
  programs = [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, program = '']) => program)
  expect(programs).toHaveLength(4)
})

type ProgramBody = (
  client: typeof Etcd,
  console: { log(...args: unknown[]): void },
) => Promise<void>
const AsyncFunction = (async () => {}).constructor as new (...args: string[]) => ProgramBody

interface RunOptions {
  endpoints: string[]
  prefix: string
  onCall(): void
}

/**
 * Runs one program under its own key prefix. It must print the text in the comment after each
 * `console.log`.
 */
async function run(program: string, { prefix, ...options }: RunOptions): Promise<void> {
  const text = program.replace(/^import .*/, '')
  const { code } = await transform(text, { loader: 'ts', format: 'esm', target: 'node20' })
  class Client extends Etcd {
    constructor() {
      super(new Etcd({ ...options, timeout: '60s' }), prefix)
    }
  }
  const printed: string[] = []
  const console = { log: (...args: unknown[]) => printed.push(args.join(' ')) }
  await new AsyncFunction('Etcd', 'console', code)(Client, console)
  const documented = [...text.matchAll(/console\.log\(.*\) \/\/ (.+)$/gm)].map(([, one]) => one)
  expect(printed, text).toEqual(expect.arrayContaining(documented))
}

describe('members of the bundled server', () => programTests('tsctl'))
describeWithEtcd('members of a real etcd', () => programTests('etcd'))

function programTests(program: Program): void {
  test('the programs print the documented output while members are suspended and killed', async () => {
    const flags = ['--heartbeat-interval=50', '--election-timeout=500']
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program), flags })
    let round = 0
    /**
     * Runs two copies of every program concurrently, and injects a fault into the member that they
     * use once they are running.
     */
    const runAll = async (member: ClusterMember | undefined, injectFault: () => void) => {
      const others = cluster.endpoints.filter((endpoint) => endpoint !== member?.endpoint)
      const endpoints = [member?.endpoint ?? '', ...others]
      let callCount = 0
      const onCall = () => {
        if (++callCount === 10) injectFault()
      }
      const running = [++round, ++round].flatMap((at) =>
        programs.map((text) => run(text, { endpoints, prefix: `${at}/`, onCall })),
      )
      await Promise.all(running)
    }
    for (const isLeader of [false, true]) {
      const leader = await waitForLeader(cluster.members)
      const member = isLeader ? leader : cluster.members.find((one) => one !== leader)
      await runAll(member, () => member?.suspend())
      member?.resume()
      await runAll(member, () => void member?.stop('SIGKILL'))
      await member?.start()
    }
  })
}
