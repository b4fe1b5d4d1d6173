// diagnosis-entry.ts: what the diagnosis says about one thing that can be wrong.

/** The steps of a call, in their order; `doctor` goes through them. */
export const steps = [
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

export type Step = (typeof steps)[number]

export interface Entry {
  readonly step: Step
  readonly cause: string
  readonly remedy: string
  /** It will be the same in a minute: commands do not wait. */
  readonly isLasting?: true
  /** The cluster works all the same. */
  readonly isWarning?: true
}

const entry =
  (more: Pick<Entry, 'isLasting' | 'isWarning'>) =>
  (cause: string, remedy: string): Omit<Entry, 'step'> => ({ cause, remedy, ...more })

export const passing = entry({})
export const lasting = entry({ isLasting: true })
export const warning = entry({ isWarning: true })

/** What can be wrong at a step. */
export function at<Sign extends string>(
  step: Step,
  entries: Readonly<Record<Sign, Omit<Entry, 'step'>>>,
): Readonly<Record<Sign, Entry>> {
  const all = Object.entries<Omit<Entry, 'step'>>(entries)
  // The same names.
  return Object.fromEntries(all.map(([sign, rest]) => [sign, { step, ...rest }])) as Record<
    Sign,
    Entry
  >
}
