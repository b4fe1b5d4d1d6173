// This module reads the keys that Kubernetes encrypts values with from the API server's
// configuration file. It is separate from `loadValueDecoder` so that it is loaded only with
// --encryption-provider-config.

import type { Files } from '../../platform/files.js'
import { type EncryptionKeys, parseEncryptionKeys } from '../output/manifest.js'
import { UsageError } from './command.js'
import { decodeTextFile } from './file-text.js'

/**
 * Reads the keys from an EncryptionConfiguration file.
 * @throws UsageError if the file is invalid
 */
export async function readEncryptionKeys(files: Files, file: string): Promise<EncryptionKeys> {
  const { parse } = await import('yaml')
  try {
    return parseEncryptionKeys(parse(decodeTextFile(await files.readFile(file), file)))
  } catch (error) {
    if (!(error instanceof RangeError) && (error as Error).name !== 'YAMLParseError') throw error
    throw new UsageError(`${file}: ${(error as Error).message.split('\n')[0]}`, 1)
  }
}
