// The whole programs of the manual on clusters of three, of the bundled server and of a real etcd:
// they print what they say, also while members are killed and hang.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { transform } from 'esbuild'
import { beforeAll, describe, expect, test } from 'vitest'
import { Etcd } from '../../src/sdk/client/client.js'
import {
  type ClusterMember,
  leaderOf,
  type Program,
  startProcessCluster,
} from '../support/cluster.js'
import { describeWithEtcd } from '../support/real-etcd.js'
import { allowSlowTests } from '../support/timeouts.js'

allowSlowTests()

/** The examples that use tsctl/client. On the page, each is followed by its etcd3 version. */
let programs: string[]

beforeAll(async () => {
  const page = await readFile(path.join(import.meta.dirname, '../../docs/programs.md'), 'utf8')
  const all = [...page.matchAll(/```ts\n([\s\S]*?)```/g)].map(([, program = '']) => program)
  programs = all.filter((_, at) => at % 2 === 0)
  expect(programs).toHaveLength(4)
})

type Body = (client: typeof Etcd, console: { log(...words: unknown[]): void }) => Promise<void>
const AsyncFunction = (async () => {}).constructor as new (...words: string[]) => Body

interface Place {
  endpoints: string[]
  prefix: string
  onCall(): void
}

/** Runs one below a prefix of its own; it has to print the comments behind `console.log`. */
async function run(program: string, { prefix, ...options }: Place): Promise<void> {
  const text = program.replace(/^import .*/, '')
  const { code } = await transform(text, { loader: 'ts', format: 'esm', target: 'node20' })
  class Client extends Etcd {
    constructor() {
      super(new Etcd({ ...options, timeout: '60s' }), prefix)
    }
  }
  const printed: string[] = []
  const console = { log: (...words: unknown[]) => printed.push(words.join(' ')) }
  await new AsyncFunction('Etcd', 'console', code)(Client, console)
  const shown = [...text.matchAll(/console\.log\(.*\) \/\/ (.+)$/gm)].map(([, one]) => one)
  expect(printed, text).toEqual(expect.arrayContaining(shown))
}

describe('members of the bundled server', () => programsOn('tsctl'))
describeWithEtcd('members of a real etcd', () => programsOn('etcd'))

function programsOn(program: Program): void {
  test('the programs print what they say while members hang and are killed', async () => {
    const flags = ['--heartbeat-interval=50', '--election-timeout=500']
    await using cluster = await startProcessCluster({ programs: Array(3).fill(program), flags })
    let round = 0
    /** All at once, twice. When they are under way, something happens to the member they use. */
    const runAll = async (member: ClusterMember | undefined, strike: () => void) => {
      const others = cluster.endpoints.filter((endpoint) => endpoint !== member?.endpoint)
      const endpoints = [member?.endpoint ?? '', ...others]
      let callCount = 0
      const onCall = () => {
        if (++callCount === 10) strike()
      }
      const running = [++round, ++round].flatMap((at) =>
        programs.map((text) => run(text, { endpoints, prefix: `${at}/`, onCall })),
      )
      await Promise.all(running)
    }
    for (const isLeader of [false, true]) {
      const leader = await leaderOf(cluster.members)
      const member = isLeader ? leader : cluster.members.find((one) => one !== leader)
      await runAll(member, () => member?.suspend())
      member?.resume()
      await runAll(member, () => void member?.stop('SIGKILL'))
      await member?.start()
    }
  })
}
