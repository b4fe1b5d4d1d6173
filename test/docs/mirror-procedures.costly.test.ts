// Executes each procedure of docs/guides/mirror.md on two servers. The commands come from the
// guide, and the tests play the application between its steps. The scheduled tier uses real etcd
// servers, and executes every procedure twice in a row.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type LiveRun, liveRun } from '../support/cli/live-run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { testDir } from '../support/disks/test-dirs.js'
import { readSteps } from '../support/mirror-guide.js'
import { repetitions } from '../support/runner/repetitions.js'
import { eventually } from '../support/servers/cluster.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../support/servers/real-etcd.js'

type Server = AsyncDisposable & { readonly endpoint: string }

const startServer = repetitions<() => Promise<Server>>({
  always: () => startEmbedded({ storage: 'memory' }),
  all: startRealEtcd,
})
const describeOnServers = repetitions<typeof describeWithEtcd>({
  always: describe,
  all: describeWithEtcd,
})
const rounds = repetitions({ always: ['first'], all: ['first', 'second'] })

describeOnServers('the procedures of the mirror guide', () => {
  let servers: Server[]
  let env: { XDG_CONFIG_HOME: string; XDG_STATE_HOME: string }
  const agents: LiveRun[] = []

  const tsctl = createTsctl(() => ({ env }))

  beforeEach(async () => {
    const dir = testDir()
    env = { XDG_CONFIG_HOME: dir, XDG_STATE_HOME: dir }
    servers = await Promise.all([startServer(), startServer()])
    await tsctl(`context set prod --endpoints http://${servers[0]?.endpoint}`)
    await tsctl(`context set dr --endpoints http://${servers[1]?.endpoint}`)
    await put('prod', 'name', 'shop')
  })
  afterEach(async () => {
    await stopAgents()
    await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()))
  })

  async function stopAgents(): Promise<void> {
    for (const agent of agents.splice(0)) {
      agent.interrupt()
      expect(await agent.code, agent.stderr()).toBe(0)
    }
  }

  /** Runs the commands of a step on a terminal, confirms each, and returns their output. */
  async function execute(step: readonly string[] = []): Promise<string> {
    expect(step).not.toEqual([])
    let output = ''
    for (const line of step) {
      const local = line.replace(':9380', `:${(await freePorts(1))[0]}`)
      const [command = '', file] = local.split(' > ')
      const argv = command.split(' ').slice(1)
      if (argv.includes('follow')) {
        const agent = liveRun(argv, env)
        agents.push(agent)
        await agent.waitForOutput(/following the source/)
        continue
      }
      const terminal = file === undefined ? { terminal: { columns: 200 }, stdin: 'y\ny\n' } : {}
      const { code, shown } = await tsctl(argv, terminal)
      expect(code, `${line}\n${shown}`).toBe(0)
      output += shown
    }
    return output
  }

  async function put(cluster: string, name: string, value: string): Promise<void> {
    expect((await tsctl(`--context ${cluster} put /app/${name} ${value}`)).code).toBe(0)
  }

  const read = async (cluster: string): Promise<string> =>
    (await tsctl(`--context ${cluster} get /app --prefix`)).stdout

  const checkLag = async (): Promise<number> =>
    (await tsctl('mirror status --to dr --max-lag 1h')).code

  async function expectStandby(value: string): Promise<void> {
    await put('prod', 'price', value)
    const expected = await read('prod')
    await eventually('the copy', async () => (await read('dr')) === expected || undefined)
    expect(await checkLag()).toBe(0)
  }

  async function startStandby(): Promise<void> {
    const [follow, check] = readSteps('Keep a standby with an alert')
    await execute(follow)
    await execute(check)
  }

  test('standby', async () => {
    for (const round of ['first', 'second']) {
      await startStandby()
      await expectStandby(round)
      await stopAgents()
      await put('prod', round, 'written-without-an-agent')
    }
  })

  test('move with a rehearsal', async () => {
    const [start, check, rehearse, promote] = readSteps('Move an application')
    for (const round of rounds) {
      await put('prod', round, 'before')
      await execute(start)
      await execute(check)
      await execute(rehearse)
      await put('prod', 'price', round)
      const expected = await read('prod')
      await execute(promote)
      expect([await read('prod'), await read('dr')]).toEqual([expected, expected])
      await put('dr', 'order', round)
      await stopAgents()
    }
  })

  test('drill', async () => {
    const [promote, , reset, follow] = readSteps('Fail over, or drill a failover')
    await startStandby()
    for (const round of rounds) {
      await execute(promote)
      await put('dr', 'name', 'drill')
      await put('dr', 'order', 'drill')
      await put('prod', round, 'during-the-drill')
      expect(await checkLag()).toBe(1)
      const expected = await read('prod')
      await stopAgents()
      await execute(reset)
      await execute(follow)
      expect([await read('prod'), await read('dr')]).toEqual([expected, expected])
      await expectStandby(round)
    }
  })

  test('resuming after another client has changed the copy', async () => {
    const [, preview, resume] = readSteps('Resume a stopped mirror')
    await startStandby()
    for (const round of rounds) {
      await put('dr', 'name', `foreign-${round}`)
      await put('prod', round, 'after-the-foreign-write')
      expect(await agents.pop()?.code).toBe(7)
      await execute(preview)
      expect(await read('dr')).toContain(`foreign-${round}`)
      await execute(resume)
      await expectStandby(round)
    }
  })

  test('failback', async () => {
    const [failOver] = readSteps('Fail over, or drill a failover')
    const [preview, reverse, promote, resume, remove] = readSteps('Fail back')
    await startStandby()
    // An unrelated mirror keeps the check of all mirrors to prod meaningful.
    await tsctl('--context dr mirror reset /other --to prod')
    for (const round of rounds) {
      await stopAgents()
      await put('prod', 'name', `never-copied-${round}`)
      await execute(failOver)
      await put('dr', round, 'during-the-outage')
      // Both the export and the preview must show the change that the failback discards.
      expect((await execute(preview)).split(`never-copied-${round}`)).toHaveLength(3)
      await execute(reverse)
      await put('dr', 'price', `last-on-dr-${round}`)
      const expected = await read('dr')
      await execute(promote)
      expect([await read('prod'), await read('dr')]).toEqual([expected, expected])
      await put('prod', 'order', round)
      await stopAgents()
      await execute(resume)
      await execute(remove)
      expect((await tsctl('mirror status --to prod --max-lag 1h')).code).toBe(0)
      await expectStandby(round)
      expect(await read('dr')).toContain(`/app/order\n${round}`)
    }
  })
})
