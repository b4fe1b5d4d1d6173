// This module makes the first pass of `export --manifest`: it reads every object once, and keeps
// only what the selection and the notes need.
import { createHash } from 'node:crypto'
import type { ObjectReader } from '../../../../../data/keyspace/kubernetes/object-reader.js'
import type { ManifestBuilder } from '../../../../../data/keyspace/kubernetes/served-versions.js'
import type { EncryptionKeys } from '../../../../../data/kubernetes/encryption.js'
import type { JsonObject } from '../../../../../data/kubernetes/json.js'
import {
  type ApplyDefect,
  findApplyDefect,
} from '../../../../../data/kubernetes/manifest/apply-defects.js'
import {
  type ObjectSummary,
  summarizeObject,
} from '../../../../../data/kubernetes/manifest/selection.js'
import { parseStoredObject } from '../../../../../data/kubernetes/stored-object.js'
import { isInvalidData } from '../../../../../platform/operating-error.js'
import { formatJson } from '../../../../output/columns/value.js'
import { displayText } from '../../../../output/text/display-text.js'

export interface Candidate extends ObjectSummary {
  readonly key: Buffer
  /** The API version of the manifest. */
  readonly apiVersion: string
  /** Identifies the content of the manifest. */
  readonly digest: string
  readonly applyDefect: ApplyDefect | undefined
  /** Why the manifest does not restore the object. It is written nevertheless. */
  readonly problem: string | undefined
}

/** What is needed to turn stored values into manifests. */
export interface ManifestDeps {
  readonly reader: ObjectReader
  readonly keys: EncryptionKeys
  readonly buildManifest: ManifestBuilder
}

export const digestManifest = (manifest: JsonObject): string =>
  createHash('sha256').update(formatJson(manifest)).digest('base64')

/** `unreadable` has a sentence for each value that is not a readable object. */
export async function readCandidates(
  { reader, keys, buildManifest }: ManifestDeps,
  namespace: string | undefined,
): Promise<{ candidates: Candidate[]; unreadable: string[] }> {
  const unreadable: string[] = []
  const candidates: Candidate[] = []
  for await (const kv of reader.scan()) {
    try {
      const { object, isIncomplete } = parseStoredObject(kv, keys)
      const summary = summarizeObject(object)
      const ownNamespace = summary.groupKind === 'Namespace' ? summary.name : summary.namespace
      if (namespace !== undefined && ownNamespace !== namespace) continue
      const key = Buffer.from(kv.key)
      const { manifest, problem } = await buildManifest(key, object)
      candidates.push({
        ...summary,
        key,
        apiVersion: String(manifest.apiVersion),
        digest: digestManifest(manifest),
        applyDefect: findApplyDefect(manifest),
        problem: isIncomplete
          ? 'it has fields that this version of tsctl does not recognize'
          : problem,
      })
    } catch (error) {
      if (!isInvalidData(error)) throw error
      unreadable.push(`${displayText(kv.key)}: ${error.message}`)
    }
  }
  return { candidates, unreadable }
}
