// This module declares the value of --from. It is apart from `sources.ts`, which opens sources, so
// that `get` loads that code only if the flag is set.
import { parseSourceSpec, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { isInvalidData } from '../../../platform/operating-error.js'
import { ValueError, withKind } from '../arguments/flag-values.js'

/** The declaration of --separator. */
export const separatorFlag = [
  '--separator <string>',
  'separator between key path segments',
  '/',
] as const

/**
 * Parses the value of --from or --to.
 * @throws ValueError
 */
export const parseSourceFlag = withKind('source', (text: string): SourceSpec => {
  try {
    return parseSourceSpec(text)
  } catch (error) {
    if (isInvalidData(error)) throw new ValueError(error.message)
    throw error
  }
})

/** Parses a --to that names a cluster. */
export const parseClusterFlag = withKind('context', parseSourceFlag)

/** The declaration of --from. */
export const fromFlag = [
  '--from <source>',
  'read from a past revision or time, a backup, an export or a cluster (see "help sources")',
  parseSourceFlag,
] as const
