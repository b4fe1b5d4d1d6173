// decoding.ts: --decode: what values hold, for every command that prints them; and those that
// Kubernetes has encrypted, with the configuration of its API server.

import type { Files } from '../../platform/files.js'
import type { ValueDecoder } from '../output/decode.js'
import { UsageError } from './command.js'

export interface DecodeFlags {
  decode?: boolean | undefined
  encryptionProviderConfig?: string | undefined
}

export interface DecodeOptions {
  shouldDecode: boolean
  /** The file of the API server that has the keys of encrypted values. */
  encryptionConfig?: string
}

export const encryptionConfigFlag = [
  '--encryption-provider-config <file>',
  "with --decode: the API server's file with the encryption keys",
] as const

export function decodeOptions({
  decode = false,
  encryptionProviderConfig,
}: DecodeFlags): DecodeOptions {
  if (encryptionProviderConfig === undefined) return { shouldDecode: decode }
  if (!decode) throw new UsageError('--encryption-provider-config needs --decode')
  return { shouldDecode: true, encryptionConfig: encryptionProviderConfig }
}

/** Undefined: nobody has asked for it. @throws UsageError for a file that is no configuration */
export async function loadDecoding(
  files: Files,
  { shouldDecode, encryptionConfig }: DecodeOptions,
): Promise<ValueDecoder | undefined> {
  if (!shouldDecode) return undefined
  const { newValueDecoder } = await import('../output/decode.js')
  if (encryptionConfig === undefined) return newValueDecoder([])
  const { readEncryptionKeys } = await import('./encryption-config.js')
  return newValueDecoder(await readEncryptionKeys(files, encryptionConfig))
}
