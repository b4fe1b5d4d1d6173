// situations.ts: everything that can be wrong between a command and its cluster, each set up on
// loopback: what the command says of it, what `doctor` finds, and what mends it.
import { clusterSituations } from './cluster-situations.js'
import { memberSituations } from './member-situations.js'
import { placeSituations } from './place-situations.js'
import type { Situation } from './scene.js'

export const situations: readonly Situation[] = [
  ...placeSituations,
  ...clusterSituations,
  ...memberSituations,
]
