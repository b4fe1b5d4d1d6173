// This module turns an observed problem between a command and its cluster into a cause and a
// remedy. Its table is the only source of these texts, which appear above a command's error line
// and in `tsctl doctor`. Detection happens elsewhere, for example in `diagnoseDialError` and
// `assessCluster`.
//
// In the texts, a name in braces is a placeholder for a fact, such as {where} for the endpoint. A
// remedy names the command or flag that helps, and mentions any side effects first. {tsctl}, {root}
// and {anyone} stand for a tsctl command line for this cluster: as the current user, as root, and
// without a user. The CLI fills those three in. {caller} names the current user, and describes one
// whose name is unknown. No two symptoms share a text.

import type { DialError } from '../../protocol/grpc/client/channel.js'
import { clusterDiagnoses } from './cluster-diagnoses.js'
import type { DiagnosisEntry } from './diagnosis-entry.js'
import { endpointDiagnoses } from './endpoint-diagnoses.js'
import { loadDiagnoses } from './load-diagnoses.js'

export { type DiagnosisStep, diagnosisSteps, formatCommandLines } from './diagnosis-entry.js'

const entries = { ...endpointDiagnoses, ...clusterDiagnoses, ...loadDiagnoses }

/** The key of an entry in the diagnosis table. */
export type Symptom = keyof typeof entries

/** An observed symptom, with the facts that fill the placeholders of its texts. */
export interface Observation {
  readonly symptom: Symptom
  readonly facts: Readonly<Record<string, string>>
  /** Set if the problem affects only one member, and the cluster works despite it. */
  readonly isTolerated?: true
  /** A dial error whose port has not been probed yet, because the call timed out first. */
  readonly unprobedError?: DialError
}

export const diagnosisTable: Readonly<Record<Symptom, DiagnosisEntry>> = entries

/** A value of the field `problem`. `dataDiffers` has variants, but no entry of its own. */
export type DiagnosedProblem = Symptom | 'dataDiffers'

/** Returns the name under which scripts see a symptom. */
export const problemOf = (symptom: Symptom): DiagnosedProblem =>
  // `variantOf` is only a string, because `Symptom` is derived from the type of the entries.
  (diagnosisTable[symptom].variantOf ?? symptom) as DiagnosedProblem

/**
 * The texts that replace these placeholders when the fact is missing or empty. Any other
 * placeholder without a fact is left as it is.
 */
const placeholderDefaults: Readonly<Record<string, string>> = {
  beforeDefrag: '',
  client: 'HOST:2379',
  voter: 'HOST:PORT',
  peers: 'see member list',
  member: 'a member',
  release: 'the next one',
  user: 'NAME',
  givePassword: 'set ETCDCTL_PASSWORD',
  keysHint: '`du` shows their size',
  what: 'permission for the keys that this request uses',
  scope: '',
  whom: 'through a role that only this user has',
  grant: '\n  {root} role grant-permission ROLE readwrite KEY',
}

/** The flags that set up a connection. Facts replace them for a command's second cluster. */
export const connectionFlags: Readonly<Record<string, string>> = {
  endpointsFlag: '--endpoints=',
  userFlag: '--user=',
  cacertFlag: '--cacert=',
  certFlag: '--cert=',
  keyFlag: '--key=',
  serverNameFlag: '--tls-server-name=',
  proxyFlag: '--proxy-url=',
}

export const suggestsConnectionFlag = ({ symptom }: Observation): boolean =>
  Object.keys(connectionFlags).some((name) => diagnosisTable[symptom].remedy.includes(`{${name}}`))

/** The facts that remedies use as command arguments, and which therefore need shell quoting. */
const argumentFacts: ReadonlySet<string> = new Set(['file', 'path', 'user', 'lostData'])

/**
 * Returns the table entry for an observation with its placeholders filled in. `quote` escapes facts
 * that appear in commands. The fact `precondition` precedes a remedy that has commands, and the
 * fact `note` precedes any remedy. The fact `routeRemedy` replaces one that needs every member.
 * The fact `tlsFiles` decides whether a remedy names the command of kubeadm.
 */
export function diagnose(
  { symptom, facts }: Observation,
  quote = identity,
): DiagnosisEntry & { symptom: Symptom } {
  const entry = diagnosisTable[symptom]
  const caller = facts.user ? `user ${facts.user}` : 'the user of this certificate or token'
  const fact = (placeholder: string, name: string): string =>
    name === 'caller'
      ? caller
      : facts[name] ||
        (placeholderDefaults[name] ?? facts[name] ?? connectionFlags[name] ?? placeholder)
  // An error does not show which of several endpoints sent it, so {where} may list them all.
  const hasSeveralSubjects = entry.cause.startsWith('{where} ') && facts.where?.includes(', ')
  const quantifier = hasSeveralSubjects ? 'at least one of ' : ''
  const cause = quantifier + entry.cause.replace(placeholderPattern, fact)
  const template = facts.listedMember ? listedRemedy : entry.remedy + kubeadmAdvice(entry, facts)
  const remedy = template.replace(placeholderPattern, (placeholder, name: string) =>
    argumentFacts.has(name) && facts[name] !== undefined
      ? quote(facts[name])
      : fact(placeholder, name),
  )
  const { precondition, note, routeRemedy } = facts
  if (routeRemedy !== undefined && everyMemberPattern.test(entry.remedy))
    return { ...entry, symptom, cause, remedy: routeRemedy }
  const hasPrecondition = precondition !== undefined && commandPattern.test(entry.remedy)
  return {
    ...entry,
    symptom,
    cause,
    remedy: [note, hasPrecondition && precondition, remedy]
      .filter(Boolean)
      .join(separatorFor(remedy)),
  }
}

/** The remedy for an address that came from the member list, and not from the user. */
const listedRemedy =
  'that address is from the member list, so member {listedMember} is down or cannot be reached ' +
  'from here; start it, or if it runs, reach it through {proxyFlag}URL'

/** kubeadm's certificate directory, and the names that its client certificates keep in a copy. */
const kubeadmFilePattern = /kubernetes[\\/]pki|healthcheck-client\.crt|apiserver-etcd-client\.crt/

const kubeadmAdvice = (
  { kubeadmCertificate }: DiagnosisEntry,
  { tlsFiles = '' }: Observation['facts'],
): string =>
  kubeadmCertificate !== undefined && kubeadmFilePattern.test(tlsFiles)
    ? `; with kubeadm: kubeadm certs renew ${kubeadmCertificate}`
    : ''

/** A remedy of several lines also begins on a line of its own. */
const separatorFor = (remedy: string): string => (remedy.includes('\n') ? '\n' : '; ')

const commandPattern = /\{(tsctl|defrag|atLeader)\}/

/** An alarm returns if it is disarmed while any member still has its cause. */
const everyMemberPattern = /\{defrag\}| --cluster\b| alarm disarm/

const identity = (text: string): string => text

const placeholderPattern = /\{(\w+)\}/g

/** Returns the text printed above a command's error: what failed, why, and what to do. */
export function formatExplanation(
  observation: Observation,
  quote?: (text: string) => string,
): string {
  const { cause, remedy } = diagnose(observation, quote)
  return cause + separatorFor(remedy) + remedy
}
