// diagnosis-entry.ts: what the diagnosis says about one thing that can be wrong.

/** The steps of a call, in their order; `doctor` goes through them. */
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
  'read',
  'write',
  'quota',
  'fragmentation',
  'alarms',
  'clock',
  'history',
] as const

export type DiagnosisStep = (typeof diagnosisSteps)[number]

export interface DiagnosisEntry {
  readonly step: DiagnosisStep
  readonly cause: string
  readonly remedy: string
  /** It will be the same in a minute: commands do not wait. */
  readonly isPermanent?: true
  /** The cluster works all the same. */
  readonly isWarning?: true
}

const entryFactory =
  (flags: Pick<DiagnosisEntry, 'isPermanent' | 'isWarning'>) =>
  (cause: string, remedy: string): Omit<DiagnosisEntry, 'step'> => ({ cause, remedy, ...flags })

export const transient = entryFactory({})
export const permanent = entryFactory({ isPermanent: true })
export const warning = entryFactory({ isWarning: true })

/** What can be wrong at a step. */
export function atStep<Code extends string>(
  step: DiagnosisStep,
  entries: Readonly<Record<Code, Omit<DiagnosisEntry, 'step'>>>,
): Readonly<Record<Code, DiagnosisEntry>> {
  const pairs = Object.entries<Omit<DiagnosisEntry, 'step'>>(entries)
  // The same names.
  return Object.fromEntries(pairs.map(([code, rest]) => [code, { step, ...rest }])) as Record<
    Code,
    DiagnosisEntry
  >
}
