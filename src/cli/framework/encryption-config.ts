// encryption-config.ts: the keys with which Kubernetes has encrypted values, from the configuration
// file of its API server. Apart from decoding.ts, which a plain `get` loads, too.

import type { Files } from '../../platform/files.js'
import { type EncryptionKeys, parseEncryptionKeys } from '../output/manifest.js'
import { UsageError } from './command.js'
import { decodeTextFile } from './file-text.js'

/** @throws UsageError */
export async function readEncryptionKeys(files: Files, file: string): Promise<EncryptionKeys> {
  const { parse } = await import('yaml')
  try {
    return parseEncryptionKeys(parse(decodeTextFile(await files.readFile(file), file)))
  } catch (error) {
    if (!(error instanceof RangeError) && (error as Error).name !== 'YAMLParseError') throw error
    throw new UsageError(`${file}: ${(error as Error).message.split('\n')[0]}`, 1)
  }
}
