// votes.ts: what adding or removing a member does to the majority. A person is told before it
// happens, and asked where the cluster would be left without one: it then takes no writes, not even
// the one that would undo the change.

import type { MemberView } from '../../../connection/diagnosis/cluster-view.js'
import {
  isHealthy,
  isVoter,
  majorityOf,
  tolerance,
} from '../../../connection/diagnosis/majority.js'
import type { CommandContext } from '../../framework/context.js'
import { surveyed } from '../../framework/endpoints.js'

export type Change = { add: string; isLearner: boolean } | { removeId: string }

/** How long each member may take to say that it is there. */
const limitMs = 2000

/** Tells a person what the change does. False: it is not to be made. */
export async function isMeant(ctx: CommandContext, change: Change): Promise<boolean> {
  // When nobody can be asked, the change itself will say why.
  const reports = await surveyed(ctx, { limitMs }).catch(() => undefined)
  if (reports === undefined) return true
  const { text, isLost } = effectOf(change, reports)
  ctx.warn(`${text}\n`)
  if (!isLost) return true
  const where = (await ctx.endpoints()).join(', ')
  return ctx.confirm(`Change the cluster at ${where} anyway?`)
}

export interface Effect {
  text: string
  /** The healthy members would be too few to decide anything. */
  isLost: boolean
}

export function effectOf(change: Change, reports: readonly MemberView[]): Effect {
  const voters = reports.filter(isVoter)
  if ('add' in change) {
    if (change.isLearner)
      return { text: 'A learner has no vote: the majority stays', isLost: false }
    const until = ` until ${change.add} has started`
    return effect({ count: voters.length + 1, healthy: voters.filter(isHealthy).length }, until)
  }
  const rest = voters.filter(({ member }) => member.ID !== change.removeId)
  if (rest.length === voters.length) {
    return { text: 'It has no vote: the majority stays', isLost: false }
  }
  return effect({ count: rest.length, healthy: rest.filter(isHealthy).length }, '')
}

function effect(votes: { count: number; healthy: number }, until: string): Effect {
  const { count, healthy } = votes
  const needed = majorityOf(count)
  const isLost = healthy < needed
  const what = isLost ? 'the cluster takes no writes' : tolerance(healthy - needed)
  const now = `${healthy} ${healthy === 1 ? 'is' : 'are'} healthy`
  const text = `Of ${count} voting members ${needed} make a majority, and ${now}: ${what}${until}`
  return { text, isLost }
}
