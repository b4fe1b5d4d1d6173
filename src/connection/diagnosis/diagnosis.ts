// diagnosis.ts: what can be wrong between a command and its cluster, and what mends it. This table
// is all that tsctl says about it: above the error line of every command, in `doctor`, and in
// docs/troubleshooting.md. Who looks is elsewhere (evidence.ts, cluster-view.ts); here a sign that
// was seen becomes words.
//
// In the texts a name in braces stands for a fact: {where} for the endpoint, and so on. A remedy
// names the command or the flag that helps, and says first what else it changes. {tsctl} stands for
// the tool with the flags of the cluster, {root} and {anyone} for the same as another user: see
// command-line/explanation.ts. No two signs share a text.

import type { DialError } from '../../protocol/grpc/client/channel.js'
import { clusterDiagnoses } from './cluster-diagnoses.js'
import type { Entry } from './diagnosis-entry.js'
import { placeDiagnoses } from './place-diagnoses.js'

export { type Step, steps } from './diagnosis-entry.js'

const entries = { ...placeDiagnoses, ...clusterDiagnoses }

export type Sign = keyof typeof entries

/** What was seen, and the facts that its texts name. */
export interface Seen {
  readonly sign: Sign
  readonly facts: Readonly<Record<string, string>>
  /** One member has it, and the cluster works all the same. */
  readonly isSpared?: true
  /** Time was over before anybody could ask the port what it is. */
  readonly unasked?: DialError
}

export const table: Readonly<Record<Sign, Entry>> = entries

/** What a place says where no fact is known. */
const unknown: Readonly<Record<string, string>> = {
  client: 'HOST:2379',
  voter: 'HOST:PORT',
  peers: 'see member list',
  member: 'a member',
  what: 'do this',
  whom: 'to a role of that user',
  grant: '{root} role grant-permission ROLE readwrite KEY',
}

/** Facts that a remedy has in a command. */
const words: ReadonlySet<string> = new Set(['file', 'path', 'user'])

/** `quoted` makes a word for a shell of a fact that a remedy has in a command. */
export function diagnosis({ sign, facts }: Seen, quoted = asItIs): Entry & { sign: Sign } {
  const entry = table[sign]
  const fact = (place: string, name: string): string => facts[name] ?? unknown[name] ?? place
  const cause = entry.cause.replace(placePattern, fact)
  const remedy = entry.remedy.replace(placePattern, (place, name: string) =>
    words.has(name) && facts[name] !== undefined ? quoted(facts[name]) : fact(place, name),
  )
  return { ...entry, sign, cause, remedy }
}

const asItIs = (text: string): string => text

const placePattern = /\{(\w+)\}/g

/** The line above the error of a command: what failed and why, and what to do. */
export function explanationLine(seen: Seen, quoted?: (text: string) => string): string {
  const { cause, remedy } = diagnosis(seen, quoted)
  return `${cause}; ${remedy}`
}
