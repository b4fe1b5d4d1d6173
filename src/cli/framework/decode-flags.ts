// This module implements --decode and --encryption-provider-config for the commands that have these
// flags. The second flag names the Kubernetes API server's configuration file, which holds the keys
// for decrypting encrypted values.

import type { Files } from '../../platform/files.js'
import type { ValueDecoder } from '../output/decode.js'
import { UsageError } from './command.js'

export interface DecodeFlags {
  decode?: boolean | undefined
  encryptionProviderConfig?: string | undefined
}

export interface DecodeOptions {
  shouldDecode: boolean
  /** The path of the API server's EncryptionConfiguration file. */
  encryptionConfigPath?: string
}

/** The arguments of `option()` that declare --encryption-provider-config. */
export const encryptionConfigFlag = [
  '--encryption-provider-config <file>',
  "with --decode: the API server's encryption configuration file",
] as const

/** Validates the decode flags and converts them to options. */
export function parseDecodeOptions({
  decode = false,
  encryptionProviderConfig,
}: DecodeFlags): DecodeOptions {
  if (encryptionProviderConfig === undefined) return { shouldDecode: decode }
  if (!decode) throw new UsageError('--encryption-provider-config needs --decode')
  return { shouldDecode: true, encryptionConfigPath: encryptionProviderConfig }
}

/**
 * Loads the value decoder, or returns undefined without --decode.
 * @throws UsageError if the encryption configuration is invalid
 */
export async function loadValueDecoder(
  files: Files,
  { shouldDecode, encryptionConfigPath }: DecodeOptions,
): Promise<ValueDecoder | undefined> {
  if (!shouldDecode) return undefined
  const { createValueDecoder } = await import('../output/decode.js')
  if (encryptionConfigPath === undefined) return createValueDecoder([])
  const { readEncryptionKeys } = await import('./encryption-config.js')
  return createValueDecoder(await readEncryptionKeys(files, encryptionConfigPath))
}
