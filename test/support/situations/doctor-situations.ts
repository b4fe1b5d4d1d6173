// This module has the situations of `doctor`.
import { knownWriters, startLoad } from '../known-load.js'
import type { Situation } from './situation.js'

/** A member that is slow only because of other work on the machine must not count as down. */
const args = ['doctor', '--timeout=10s']

export const doctorSituations: readonly Situation[] = [
  {
    name: 'an idle member',
    args,
    finding: 'none',
    isQuick: true,
    create: (resources) => resources.startCluster(1),
  },
  {
    name: 'a busy cluster',
    args,
    finding: 'none',
    async create(resources) {
      const { endpoints } = await resources.startCluster(3)
      resources.own(startLoad(await resources.connect(endpoints), Object.values(knownWriters)))
      return { endpoints }
    },
  },
  {
    name: 'a stopped member',
    args,
    finding: { problem: 'memberDown', message: /^member m3 / },
    async create(resources) {
      const { endpoints, members } = await resources.startCluster(3)
      await members[2]?.stop()
      return {
        endpoints: endpoints.slice(0, 2),
        followAdvice: async () => void (await members[2]?.start()),
      }
    },
  },
]
