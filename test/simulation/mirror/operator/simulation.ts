// This module runs the operator's part of one seed of the mirror simulation. The operator types
// `mirror` commands in any order, swaps the clusters, omits flags and pastes suggested commands,
// while an application writes to either cluster.
import assert from 'node:assert'
import { maxLagMs, positionsIn } from './checks.js'
import { OperatorWorld, urls } from './world.js'

const stepCount = 40

interface Layout {
  /** The prefix of the application in each cluster. */
  readonly prefixes: Readonly<Record<string, string>>
  readonly separator: string
  readonly leases: string
}

/** The URLs of the cluster that the application uses, and of the other one. */
interface Roles {
  readonly active: string
  readonly standby: string
}

const pick = <Item>({ random }: OperatorWorld, items: readonly Item[]): Item =>
  items[random(items.length)] ?? assert.fail()

export async function simulateOperator(seed: number) {
  const world = new OperatorWorld(seed)
  const { random } = world
  const layout: Layout = {
    prefixes: { [urls.dr]: pick(world, ['app', 'app', 'copy']) },
    separator: pick(world, ['/', '/', ':']),
    leases: pick(world, ['skip', 'drop']),
  }
  for (let count = 0; count < 12; count++) {
    write(world, layout, count % 3 === 0 ? urls.unrelated : urls.prod)
  }
  let roles: Roles = { active: urls.prod, standby: urls.dr }
  // Without some correct sequences, few commands would meet a mirror that is following.
  let procedure: string[][] = []
  for (let step = 0; step < stepCount && !world.failure; step++) {
    const { promote, restart } = listProcedures(layout, roles)
    if (random(15) === 0) {
      // The application fails over, whether the copy is promoted or not.
      roles = { active: roles.standby, standby: roles.active }
      procedure = random(3) === 0 ? [] : promote
    } else if (procedure.length === 0 && random(7) === 0) procedure = restart
    if (random(4) === 0) injectFault(world)
    const durationMs = 1 + random(pick(world, [50, 1000, 1000, 5000, 40_000]))
    const url = random(12) === 0 ? roles.standby : roles.active
    for (let count = random(2) * random(6); count > 0; count--) {
      world.time.after(random(durationMs), () => write(world, layout, url))
    }
    const argv =
      procedure.shift() ??
      (world.suggestions.length > 0 && random(5) === 0
        ? pasteSuggestion(world)
        : typeCommand(world, layout, roles))
    const { process } = world.start(argv)
    if (random(15) === 0) world.time.after(random(200), () => process.lifetime.end())
    const isAwaited = !argv.includes('follow') && random(6) > 0
    if (isAwaited) await world.run(120_000, () => process.lifetime.hasEnded)
    await world.run(durationMs)
  }
  return { failure: world.failure, trace: world.trace, statistics: world.statistics }
}

function write(world: OperatorWorld, { prefixes, separator }: Layout, url: string): void {
  const { random } = world
  const key = `${prefixes[url] ?? 'app'}${separator}${random(8)}`
  const value = world.uniqueText()
  const change = random(5) === 0 ? { key } : { key, value, lease: random(40) === 0 ? 7 : 0 }
  world.log(`application: ${url} ${JSON.stringify(change)}`)
  world.cluster(url).commit([change], { isForeign: true })
}

function injectFault(world: OperatorWorld): void {
  const { random, runningCommands } = world
  const url = pick(world, [urls.prod, urls.dr])
  const cluster = world.cluster(url)
  const faults = {
    stopCommands() {
      for (const command of runningCommands) command.interrupt()
    },
    killCommand: () => runningCommands.at(0)?.process.lifetime.end(),
    outage: () => cluster.disconnect(random(4000)),
    compaction: () => cluster.compact(cluster.revision),
    // The guide removes the position of a promoted mirror in this way.
    removePosition() {
      const promoted = positionsIn(cluster.history.state).filter(
        ({ state }) => state === 'promoted',
      )
      cluster.commit(promoted.map((it) => ({ key: `/.tsctl/mirror/${it.destinationPrefix}` })))
    },
  }
  const [name, inject] = pick(world, Object.entries(faults))
  world.log(`fault: ${name} ${url}`)
  inject()
}

function listProcedures({ prefixes, separator, leases }: Layout, { active, standby }: Roles) {
  const names = [active, standby].map((url) => prefixes[url] ?? 'app')
  const command = (...args: string[]): string[] => [
    ...['--endpoints', active, 'mirror', ...args, ...names],
    ...['--separator', separator, '--to', standby],
  ]
  return {
    promote: [command('promote', '--force')],
    restart: [command('reset', '--yes', '--leases', leases), command('follow')],
  }
}

function pasteSuggestion(world: OperatorWorld): readonly string[] {
  const argv = pick(world, world.suggestions)
  if (!argv.includes('reset')) return argv
  const ending = pick(world, [['--dry-run'], [], ['--yes'], ['--yes']])
  return [...argv.filter((arg) => arg !== '--dry-run'), ...ending]
}

function typeCommand(
  world: OperatorWorld,
  { prefixes, separator, leases }: Layout,
  { active, standby }: Roles,
): string[] {
  const oneIn = (odds: number): boolean => world.random(odds) === 0
  const [intendedSource, to] = oneIn(5) ? [standby, active] : [active, standby]
  const source = oneIn(12) ? pick(world, [to, urls.unrelated]) : intendedSource
  const names = [intendedSource, to].map(
    (url) => (prefixes[url] ?? 'app') + (oneIn(10) ? separator : ''),
  )
  const settings = [
    ...(oneIn(4) ? [pick(world, names)] : names),
    ...(oneIn(4) ? [] : ['--separator', separator]),
  ]
  const leaseFlag = oneIn(3) ? [] : ['--leases', leases]
  const dryRun = oneIn(5) ? ['--dry-run'] : []
  const follow = ['follow', ...settings, ...leaseFlag]
  const status = ['status', '--max-lag', `${maxLagMs}ms`]
  const reset = ['reset', ...settings, ...leaseFlag, ...dryRun]
  const promote = ['promote', ...settings, ...dryRun]
  const args = pick(world, [
    ...[follow, follow, status, status, reset, [...reset, '--yes']],
    [...promote, '--timeout', '5s'],
    [...promote, ...(oneIn(2) ? ['--force'] : [])],
  ])
  return ['--endpoints', source, 'mirror', ...args, '--to', to]
}
