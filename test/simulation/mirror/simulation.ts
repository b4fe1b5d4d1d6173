// This module runs one seed of the mirror simulation. The agent, the promotion, the reset and
// their connections are real. The two clusters and the execution of a reset's plan are models.
//
// In its first part, the seed chooses the prefixes, the rule for leases, the limits of the
// destination, and one fault for each step. operator/ has the second part.
import assert from 'node:assert'
import { stoppingFaults, transientFaults, writeToSource } from './faults.js'
import { simulateOperator } from './operator/simulation.js'
import { type Command, World } from './world.js'

const stepCount = 30

export async function simulateMirror(seed: number) {
  const copying = await simulateCopying(seed)
  if (copying.failure !== undefined) return copying
  const { failure, trace, statistics } = await simulateOperator(seed)
  return {
    failure,
    trace: [...copying.trace, ...trace],
    statistics: { ...copying.statistics, ...statistics },
  }
}

async function simulateCopying(seed: number) {
  const world = new World(seed)
  // In every third seed, nothing can justify a stop.
  const mayStop = seed % 3 !== 0
  try {
    world.source.commit([{ key: '/app/first', value: '1' }])
    writeToSource(world, 80)
    for (let step = 0; step < stepCount && !world.failure; step++) await runStep(world, mayStop)
    await checkRecovery(world)
  } catch (error) {
    world.fail(error)
  }
  const { failure, trace, statistics, checks } = world
  statistics.undetectableRestores = checks.undetectableRestoreCount
  return { failure, trace, statistics }
}

const positionOf = ({ checks, destination }: World) => checks.positionIn(destination.history.state)

const needsOperator = (world: World): boolean =>
  world.needsReset || positionOf(world)?.state === 'promoted'

const waitForExit = (world: World, { process }: Command): Promise<void> =>
  world.run(120_000, () => process.lifetime.hasEnded)

async function runStep(world: World, mayStop: boolean): Promise<void> {
  const { random, time, source } = world
  if (needsOperator(world) || (mayStop && random(40) === 0)) {
    const reset = world.startReset()
    if (random(6) === 0) reset.requestsLeft = random(60)
    await waitForExit(world, reset)
  }
  if (world.agents.length === 0) world.startAgent()
  const faults = Object.entries(mayStop && random(5) === 0 ? stoppingFaults : transientFaults)
  const [name, inject] = faults[random(faults.length)] ?? assert.fail()
  world.log(`fault: ${name}`)
  inject(world)
  // A short step lets the next fault hit the recovery, and a long one lets a standby take over.
  const durationMs = 1 + random([50, 1000, 1000, 4000, 4000, 40_000][random(6)] ?? 1)
  const isPrefixIdle = random(3) === 0
  for (let count = random(15); count > 0; count--) {
    time.after(random(durationMs), () =>
      isPrefixIdle ? source.commit([{ key: '/other', value: '' }]) : writeToSource(world, 3),
    )
  }
  // A promotion must also notice a write of another client that no agent has seen.
  const promotionOdds = name === 'foreignWrite' ? 2 : 15
  if (mayStop && random(promotionOdds) === 0) await waitForExit(world, world.startPromotion())
  await world.run(durationMs)
}

/** Without faults, the copy must catch up, with a reset only after a justified stop. */
async function checkRecovery(world: World): Promise<void> {
  const { source, destination, checks } = world
  world.hasFaults = false
  for (const agent of world.agents) agent.requestsLeft = -1
  source.commit([{ key: '/app/0', value: 'last' }])
  await world.run(10_000)
  source.commit([{ key: '/other', value: 'last' }])
  const startMs = world.wall()
  const hasCaughtUp = (): boolean => (positionOf(world)?.reachedMs ?? 0) > startMs
  world.needsReset = false
  world.startAgent()
  await world.run(120_000, () => hasCaughtUp() || needsOperator(world))
  if (needsOperator(world)) {
    for (const { process } of world.agents) process.lifetime.end()
    await waitForExit(world, world.startReset())
  }
  assert(positionOf(world)?.revision === source.revision, 'the copy has not caught up')
  const copied = checks.copiedValues(destination.history.state)
  assert.deepEqual(copied, checks.expectedValues(source.history.state), 'the final copy differs')
  await waitForExit(world, world.startPromotion())
  assert(positionOf(world)?.state === 'promoted', 'an idle mirror was not promoted')
  writeToSource(world, 10)
  await world.run(120_000, () => world.agents.length === 0)
  assert(world.agents.length === 0, 'an agent still runs after the promotion')
}
