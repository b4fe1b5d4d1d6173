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
import type { DiagnosisEntry } from './diagnosis-entry.js'
import { endpointDiagnoses } from './endpoint-diagnoses.js'

export { type DiagnosisStep, diagnosisSteps } from './diagnosis-entry.js'

const entries = { ...endpointDiagnoses, ...clusterDiagnoses }

export type Symptom = keyof typeof entries

/** What was seen, and the facts that its texts name. */
export interface Observation {
  readonly symptom: Symptom
  readonly facts: Readonly<Record<string, string>>
  /** One member has it, and the cluster works all the same. */
  readonly isTolerated?: true
  /** Time was over before anybody could ask the port what it is. */
  readonly unprobedError?: DialError
}

export const diagnosisTable: Readonly<Record<Symptom, DiagnosisEntry>> = entries

/** What a place says where no fact is known. */
const placeholderDefaults: Readonly<Record<string, string>> = {
  client: 'HOST:2379',
  voter: 'HOST:PORT',
  peers: 'see member list',
  member: 'a member',
  what: 'do this',
  whom: 'to a role of that user',
  grant: '{root} role grant-permission ROLE readwrite KEY',
}

/** Facts that a remedy has in a command. */
const argumentFacts: ReadonlySet<string> = new Set(['file', 'path', 'user'])

/** `quoted` makes a word for a shell of a fact that a remedy has in a command. */
export function diagnose(
  { symptom, facts }: Observation,
  quote = identity,
): DiagnosisEntry & { symptom: Symptom } {
  const entry = diagnosisTable[symptom]
  const fact = (placeholder: string, name: string): string =>
    facts[name] ?? placeholderDefaults[name] ?? placeholder
  const cause = entry.cause.replace(placeholderPattern, fact)
  const remedy = entry.remedy.replace(placeholderPattern, (placeholder, name: string) =>
    argumentFacts.has(name) && facts[name] !== undefined
      ? quote(facts[name])
      : fact(placeholder, name),
  )
  return { ...entry, symptom, cause, remedy }
}

const identity = (text: string): string => text

const placeholderPattern = /\{(\w+)\}/g

/** The line above the error of a command: what failed and why, and what to do. */
export function explanationLine(
  observation: Observation,
  quote?: (text: string) => string,
): string {
  const { cause, remedy } = diagnose(observation, quote)
  return `${cause}; ${remedy}`
}
