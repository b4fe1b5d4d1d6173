// This module summarizes a change to a value on one line, without revealing a Secret.
import { isKubernetesObject } from '../../../../data/kubernetes/object.js'
import { isSecret } from '../../../../data/kubernetes/recognize.js'
import { JsonText } from '../../../../data/values/json-text.js'
import { loadValueComparer } from '../../../output/changes/load-comparer.js'
import type { ValueComparer } from '../../../output/changes/value-change.js'
import type { ValueDecoder } from '../../../output/text/decode.js'
import { describeBinary, previewText } from '../keys/preview.js'

export interface ValueVersions {
  readonly key: Buffer
  readonly before: Buffer | undefined
  readonly after: Buffer | undefined
}

/** Returns a one-line summary of the change between two versions of a value. */
export type ChangeSummarizer = (versions: ValueVersions) => string

/** The width of a summary. A longer one would be cut where a UI lists it, and hide its change. */
const summaryWidth = 72

/** Returns the versions in plaintext, or undefined if either is a Secret and must not be shown. */
export function unwrapUnlessSecret(
  { key, before, after }: ValueVersions,
  { unwrap }: ValueDecoder,
): ValueVersions | undefined {
  const versions = {
    key,
    before: before && unwrap(before, key),
    after: after && unwrap(after, key),
  }
  return isSecret(key, versions.before) || isSecret(key, versions.after) ? undefined : versions
}

/** Loads the module that compares values, and returns a `ChangeSummarizer` that uses it. */
export async function createChangeSummarizer(decoder: ValueDecoder): Promise<ChangeSummarizer> {
  const comparer = await loadValueComparer(decoder.decodeForDisplay)
  return (storedVersions) => {
    const versions = unwrapUnlessSecret(storedVersions, decoder)
    return versions ? summarizeChange(versions, comparer) : 'secret'
  }
}

function summarizeChange(versions: ValueVersions, comparer: ValueComparer): string {
  const { before, after } = versions
  if (after === undefined) return 'deleted'
  const binaryDescription = describeBinary(after)
  if (before === undefined) return binaryDescription ?? previewText(after)
  if (before.equals(after)) return 'same value rewritten'
  if (binaryDescription !== undefined && !isKubernetesObject(after))
    return `${binaryDescription}, content changed`
  if (isSameJson(before, after)) return 'only white space changed'
  return comparer.summary(versions, summaryWidth) ?? ''
}

function isSameJson(before: Buffer, after: Buffer): boolean {
  const [older, newer] = [before, after].map((value) => JsonText.parse(value.toString())?.toLine())
  return older !== undefined && older === newer
}
