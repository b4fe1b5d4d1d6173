// This module implements --decode and the flags that modify it. --encryption-provider-config names
// the Kubernetes API server's configuration file, which holds the keys for decrypting encrypted
// values. --show-managed-fields has the same meaning as in kubectl.

import type { Files } from '../../../platform/files/files.js'
import { UsageError } from '../../errors.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import { textOf } from '../arguments/flag-values.js'

export interface DecodeFlags {
  decode?: boolean | undefined
  encryptionProviderConfig?: string | undefined
  showManagedFields?: boolean | undefined
}

export interface DecodeOptions {
  shouldDecode: boolean
}

/** The arguments of `option()` that declare --encryption-provider-config. */
export const encryptionConfigFlag = [
  '--encryption-provider-config <file>',
  "with --decode: the API server's encryption configuration file",
  textOf('path'),
] as const

/** The arguments of `option()` that declare --show-managed-fields. */
export const managedFieldsFlag = [
  '--show-managed-fields',
  'with --decode: show the managedFields of Kubernetes objects',
] as const

/** Validates the decode flags and converts them to options. */
export function parseDecodeOptions({
  decode = false,
  encryptionProviderConfig,
  showManagedFields,
}: DecodeFlags): DecodeOptions {
  if (!decode && encryptionProviderConfig !== undefined) {
    throw new UsageError('--encryption-provider-config needs --decode')
  }
  if (!decode && showManagedFields) throw new UsageError('--show-managed-fields needs --decode')
  return { shouldDecode: decode }
}

/**
 * Loads the value decoder that the flags describe.
 * @throws UsageError if the encryption configuration is invalid
 */
export async function loadValueDecoder(
  { isTerminal, ...deps }: { files: Files; isTerminal: boolean },
  { encryptionProviderConfig: file, showManagedFields }: Omit<DecodeFlags, 'decode'>,
): Promise<ValueDecoder> {
  const { createValueDecoder } = await import('../../output/text/decode.js')
  const managedFields = showManagedFields ? 'shown' : isTerminal ? 'hidden' : undefined
  if (file === undefined) return createValueDecoder({ managedFields })
  const { readEncryptionKeys } = await import('./encryption-config.js')
  const keys = await readEncryptionKeys(deps, file)
  return createValueDecoder({ keys, managedFields })
}
