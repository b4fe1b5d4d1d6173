// This module has the load and the faults of the mirror simulation.
import type { ModelCluster } from '../etcd-model/cluster.js'
import type { Write } from '../etcd-model/history.js'
import type { Command, World } from './world.js'

/** The first is the key of the prefix itself. The others must never be copied with `/app`. */
const edgeKeys = ['/app', '/app.x', '/application', '/other', '/.tsctl/mirror/x']

/** Writes one revision of up to `maxChanges` changes. */
export function writeToSource(world: World, maxChanges: number): void {
  const { random, source } = world
  const writes = new Map<string, Write>()
  for (let count = 1 + random(maxChanges); count > 0; count--) {
    const key = edgeKeys[random(25)] ?? `/app/${random(random(2) === 0 ? 4 : 40)}`
    const value = random(10) === 0 ? '' : `${random(1000)}`.repeat(random(8) === 0 ? 100 : 1)
    writes.set(key, random(4) === 0 ? { key } : { key, value, lease: random(8) === 0 ? 7 : 0 })
  }
  source.commit([...writes.values()])
  if (world.checks.expectedValues(source.history.state).size === 0)
    world.expectedStops.add(emptySource)
}

const restoredSource = /restored|wiped|cluster ID|is not empty/
const emptySource = /the source has no keys/

const pickAgent = ({ agents, random }: World): Command | undefined =>
  agents[random(agents.length || 1)]

const compact = ({ random }: World, cluster: ModelCluster): void =>
  cluster.compact(cluster.revision - random(3))

/** Clients may take the restored source past its old revision before an agent reconnects. */
function restoreSource(world: World, revision: number, { isReplaced = false } = {}): void {
  const { source, random } = world
  const oldRevision = source.revision
  const bump = random(5) === 0 ? oldRevision + 200 : 0
  world.expectedStops.add(restoredSource)
  source.restoreTo(revision, { bump, lostIndexes: random(3) === 0 ? 1000 : 0, isReplaced })
  const load = random(3)
  while (load > 0 && source.revision <= oldRevision) {
    if (load === 1) writeToSource(world, 2)
    else source.commit([{ key: '/other', value: '' }])
  }
  if (random(2) === 0) compact(world, source)
}

type Faults = Readonly<Record<string, (world: World) => unknown>>

/** A mirror must survive these faults without an operator. */
export const transientFaults: Faults = {
  kill(world) {
    const agent = pickAgent(world)
    if (agent) agent.requestsLeft = world.random(30)
  },
  stop: (world) => pickAgent(world)?.interruption.abort(),
  freeze: (world) => pickAgent(world)?.process.lifetime.pause(world.random(50_000)),
  secondAgent: (world) => world.agents.length < 3 && world.startAgent(),
  compactSource: (world) => compact(world, world.source),
  compactDestination: (world) => compact(world, world.destination),
  sourceOutage: ({ source, random }) => source.disconnect(random(4000)),
  destinationOutage: ({ destination, random }) => destination.disconnect(random(4000)),
  missedChanges(world) {
    world.source.disconnect(100)
    for (let count = 0; count < 8; count++) writeToSource(world, 10)
    compact(world, world.source)
  },
  backlog(world) {
    for (let count = 0; count < 100; count++) writeToSource(world, 3)
  },
  lateDeletion({ source, wall, random }) {
    source.watchesStalledUntilMs = wall() + 8000
    source.commit([{ key: `/app/${random(4)}` }])
  },
  fullDestination({ destination, wall, random }) {
    destination.fullUntilMs = wall() + random(5000)
  },
  restoreDestination({ destination, random, checks, expectedStops, agents, agentsBeforeReset }) {
    destination.restoreTo(Math.max(1, destination.revision - random(20)), { bump: random(2) * 30 })
    // Keys without a position look like a promoted copy whose position was deleted.
    if (!checks.positionIn(destination.history.state)) expectedStops.add(/was removed/)
    // An agent may have seen the writes of a reset, whose position the restore has now undone.
    if (agents.some((agent) => agentsBeforeReset.has(agent))) expectedStops.add(/another client/)
  },
  largeRevision: (world) => writeToSource(world, 120),
  neighborWrite({ destination, settings: { destinationPrefix: prefix } }) {
    destination.commit([{ key: prefix ? `${prefix}.x` : '/.tsctl/mirror/y', value: 'neighbor' }])
  },
}

/** These faults may stop a mirror. */
export const stoppingFaults: Faults = {
  restoreSource: (world) =>
    restoreSource(world, Math.max(1, world.source.revision - world.random(30))),
  wipeSource: (world) => restoreSource(world, 1),
  wipeAndOvertake({ source, expectedStops }) {
    const oldRevision = source.revision
    expectedStops.add(restoredSource)
    source.restoreTo(1)
    while (source.revision <= oldRevision) source.commit([{ key: '/other', value: '' }])
    source.compact(source.revision)
  },
  replaceSource: (world) => restoreSource(world, world.source.revision, { isReplaced: true }),
  foreignWrite({ destination, settings, random, expectedStops }) {
    expectedStops.add(/another client|is not empty/)
    const key = `${settings.destinationPrefix || '/app'}/${random(8)}`
    destination.commit([random(3) === 0 ? { key } : { key, value: 'foreign' }], { isForeign: true })
  },
  deleteAll({ source, expectedStops }) {
    expectedStops.add(emptySource)
    source.commit([...source.history.state.keys()].map((key) => ({ key })))
  },
  oversizedValue({ source, destination, expectedStops }) {
    expectedStops.add(/exceeds --max-request-bytes/)
    source.commit([{ key: '/app/0', value: 'x'.repeat(destination.settings.maxRequestBytes) }])
  },
}
