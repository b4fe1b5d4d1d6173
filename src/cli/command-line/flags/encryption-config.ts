// This module reads the Kubernetes API server's configuration file to obtain the keys with which
// values are encrypted. The module is separate from its caller, `loadValueDecoder`, so that it is
// loaded only when --encryption-provider-config is given.

import { decodeTextFile } from '../../../data/documents/file-text.js'
import { type EncryptionKeys, parseEncryptionKeys } from '../../../data/kubernetes/encryption.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { Files } from '../../../platform/files/files.js'
import { isInvalidData } from '../../../platform/operating-error.js'
import { UsageError } from '../../errors.js'

/**
 * Reads the keys from an EncryptionConfiguration file.
 * @throws UsageError if the file is invalid
 */
export async function readEncryptionKeys(
  { files }: { files: Files },
  file: string,
): Promise<EncryptionKeys> {
  const { parseYamlSettings } = await import('./yaml-settings.js')
  try {
    const text = decodeTextFile(await files.readFile(file), file)
    return parseEncryptionKeys(parseYamlSettings(text, file))
  } catch (error) {
    if (error instanceof UsageError) throw error
    if (!isInvalidData(error) && (error as Error).name !== 'YAMLParseError') throw error
    throw new UsageError(`${file}: ${errorMessage(error).split('\n')[0]}`, 'failure')
  }
}
