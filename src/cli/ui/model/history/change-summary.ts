// This module summarizes a change to a value on one line:
//
//     summary                                      kind of value
//     requests.burst 400 → 1200, + queue 64        an object, compared field by field
//     5m → 30s                                     a text in which one line changed
//     +3 −1 lines                                  any other text
import { isKubernetesObject } from '../../../../data/kubernetes/object.js'
import { isSecret } from '../../../../data/kubernetes/recognize.js'
import type { ValueDecoder } from '../../../output/decode.js'
import type { ValueDiff } from '../../../output/value-diff.js'
import { describeBinary } from '../keys/preview.js'

export interface ValueVersions {
  readonly key: Buffer
  readonly before: Buffer | undefined
  readonly after: Buffer | undefined
}

/** Returns a one-line summary of the change between two versions of a value. */
export type ChangeSummarizer = (versions: ValueVersions) => string

/** The maximum length of a summary. No UI has space for a longer one. */
const maxSummaryLength = 300

/**
 * If the old and new values together exceed this size, only their sizes are reported, because a
 * diff would be slow and too long to read.
 */
const maxComparedBytes = 256 * 1024

/** Returns the versions in plaintext, or undefined if either is a Secret and must not be shown. */
export function decryptUnlessSecret(
  { key, before, after }: ValueVersions,
  { decrypt }: ValueDecoder,
): ValueVersions | undefined {
  const versions = {
    key,
    before: before && decrypt(before, key),
    after: after && decrypt(after, key),
  }
  return isSecret(key, versions.before) || isSecret(key, versions.after) ? undefined : versions
}

/** Loads the module that compares values, and returns a `ChangeSummarizer` that uses it. */
export async function createChangeSummarizer(decoder: ValueDecoder): Promise<ChangeSummarizer> {
  const { createValueDiff } = await import('../../../output/value-diff.js')
  const valueDiff = await createValueDiff({ decode: decoder.decodeForDisplay })
  return (storedVersions) => {
    const versions = decryptUnlessSecret(storedVersions, decoder)
    return versions ? summarizeChange(versions, valueDiff).slice(0, maxSummaryLength) : 'secret'
  }
}

function summarizeChange({ key, before, after }: ValueVersions, diff: ValueDiff): string {
  if (after === undefined) return 'deleted'
  const binaryDescription = describeBinary(after)
  if (before === undefined) return binaryDescription ?? textPreview(after)
  if (binaryDescription !== undefined && !isKubernetesObject(after))
    return `${binaryDescription}, content changed`
  if (before.length + after.length > maxComparedBytes) {
    return `${before.length} → ${after.length} bytes`
  }
  const lines = diff({ key, before, after })
  const fields = lines.filter((line) => /^[~+-] /.test(line))
  if (fields.length > 0 && fields.length === lines.length)
    return fields.map(summarizeField).join(', ')
  const [removed, added] = ['-', '+'].map((mark) => lines.filter((line) => line.startsWith(mark)))
  const [older, newer] = [removed?.[0]?.slice(1), added?.[0]?.slice(1)]
  const isOneLine = removed?.length === 1 && added?.length === 1
  if (isOneLine) return `${older} → ${newer}`
  if (lines.length > 0) return `+${added?.length} −${removed?.length} lines`
  return before.equals(after) ? 'same value rewritten' : 'no change in the fields shown'
}

/**
 * Shortens a line of a field diff. The line starts with `+` (added), `-` (removed) or `~`
 * (changed), as in `~ a.b: 1 -> 2`.
 */
function summarizeField(line: string): string {
  const [, mark = '', name = '', rest = ''] = /^(.) (.*?): (.*)$/s.exec(line) ?? []
  if (mark === '-') return `− ${name}`
  return mark === '+' ? `+ ${name} ${rest}` : `${name} ${rest.replace(' -> ', ' → ')}`
}

const textPreview = (value: Buffer): string =>
  value.toString('utf8', 0, maxSummaryLength).replace(/\s+/g, ' ').trim()
