// This module implements `Source` for keys that were parsed from a file and are held in memory.

import { encodeRangeResponse } from '../../../protocol/etcd/wrap-key-values.js'
import type { ImportEntry } from '../../documents/document.js'
import { InputError } from '../../documents/file-text.js'
import { compareToRange, createExportSource, type ExportSource } from '../export/export-source.js'
import type { LeaseTtls } from '../export/lease-ttls.js'
import type { KeyDirectory } from '../key-directory.js'
import { batchKeysMax, createKeyValue, decodeKeyValues } from '../key-values.js'

/** A key of an input file. Every reader states the lease, because the planner needs it. */
export interface KeyEntry extends ImportEntry {
  /** The lease ID that the file names, or 0n. */
  readonly lease: bigint
  /** The TTL in seconds that the lease was granted with, if the file has it. */
  readonly ttl?: number | undefined
}

/** Adds the TTLs that `entries` name to `ttls`, and returns it. */
export function collectTtls(entries: readonly KeyEntry[], ttls: LeaseTtls = new Map()): LeaseTtls {
  for (const { lease, ttl } of entries) if (ttl !== undefined) ttls.set(lease, ttl)
  return ttls
}

/**
 * Presents parsed entries as an export. They are held as encoded bytes, because objects would use
 * ten times as much memory.
 */
export function createEntrySource(
  name: string,
  entries: KeyEntry[],
  directory: KeyDirectory,
): ExportSource {
  const messages = encodeSortedBatches(entries, name)
  return createExportSource({
    name,
    directory,
    revision: 0,
    keyCount: entries.length,
    ttls: collectTtls(entries),
    close: async () => undefined,
    async *keyValues(range) {
      for (const message of messages)
        yield* decodeKeyValues(message, ({ key }) => compareToRange(key, range) === 0)
    },
  })
}

/** Sorts the entries by key, rejects duplicates, and encodes the entries in batches. */
function encodeSortedBatches(entries: KeyEntry[], name: string): Buffer[] {
  entries.sort((a, b) => a.key.compare(b.key) || a.line - b.line)
  const duplicate = entries.find(({ key }, index) => entries[index - 1]?.key.equals(key))
  if (duplicate !== undefined) {
    throw new InputError(`${name}, line ${duplicate.line}: ${duplicate.key} appears twice`)
  }
  const messages: Buffer[] = []
  for (let index = 0; index < entries.length; index += batchKeysMax) {
    messages.push(
      encodeRangeResponse(entries.slice(index, index + batchKeysMax).map(createKeyValue)),
    )
  }
  return messages
}
