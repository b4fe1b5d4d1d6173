// This module defines the entries of the diagnosis table, each of which describes one problem with
// a connection or cluster.

/**
 * The steps that `tsctl doctor` checks, in order: first the stages that a call passes through, and
 * then the condition of the cluster.
 */
export const diagnosisSteps = [
  'name',
  'address',
  'tcp',
  'tls',
  'http2',
  'version',
  'login',
  'permissions',
  'quorum',
  'leader',
  'consistency',
  'read',
  'write',
  'disk',
  'peers',
  'elections',
  'watchers',
  'load',
  'quota',
  'fragmentation',
  'alarms',
  'clock',
  'history',
  'backup',
] as const

export type DiagnosisStep = (typeof diagnosisSteps)[number]

export interface DiagnosisEntry {
  readonly step: DiagnosisStep
  readonly cause: string
  readonly remedy: string
  /** Set if the problem will not go away by itself, so that commands fail instead of waiting. */
  readonly isPermanent?: true
  /** Set if the cluster works despite the problem. */
  readonly isWarning?: true
  /** The argument of `kubeadm certs renew` that solves the problem on a node of kubeadm. */
  readonly kubeadmCertificate?: string
  /** For a special case of another entry: the key of that entry, which scripts see as `problem`. */
  readonly variantOf?: string
}

const entryFactory =
  (flags: Pick<DiagnosisEntry, 'isPermanent' | 'isWarning'>) =>
  (cause: string, remedy: string): Omit<DiagnosisEntry, 'step'> => ({ cause, remedy, ...flags })

/** Defines a problem that may go away by itself, from its cause and remedy. */
export const transient = entryFactory({})
/** Defines a problem that needs the user to act, from its cause and remedy. */
export const permanent = entryFactory({ isPermanent: true })
/** Defines a problem that does not stop the cluster from working, from its cause and remedy. */
export const warning = entryFactory({ isWarning: true })

/** Marks an entry as a special case of the entry `problem`. */
export const variant = (
  problem: string,
  entry: Omit<DiagnosisEntry, 'step'>,
): Omit<DiagnosisEntry, 'step'> => ({ ...entry, variantOf: problem })

/**
 * Formats the commands that end a remedy, each on a line of its own. They are not joined with `&&`,
 * so that all of them can be pasted again after one has failed.
 */
export const formatCommandLines = (commands: readonly string[]): string =>
  commands.map((command) => `\n  ${command}`).join('')

/** Assigns a group of entries to a step. */
export function atStep<Code extends string>(
  step: DiagnosisStep,
  entries: Readonly<Record<Code, Omit<DiagnosisEntry, 'step'>>>,
): Readonly<Record<Code, DiagnosisEntry>> {
  const pairs = Object.entries<Omit<DiagnosisEntry, 'step'>>(entries)
  // The result has the same keys as `entries`.
  return Object.fromEntries(pairs.map(([code, rest]) => [code, { step, ...rest }])) as Record<
    Code,
    DiagnosisEntry
  >
}
