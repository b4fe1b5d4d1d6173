// decoding.ts: --decode: what values hold, for every command that prints them; and those that
// Kubernetes has encrypted, with the configuration of its API server.

import type { Files } from '../../platform/files.js'
import type { Decoding } from '../output/decode.js'
import { UsageError } from './context.js'

export interface DecodeFlags {
  decode?: boolean | undefined
  encryptionProviderConfig?: string | undefined
}

export interface DecodeOptions {
  isDecoded: boolean
  /** The file of the API server that has the keys of encrypted values. */
  encryptionConfig?: string
}

export const keysFlag = [
  '--encryption-provider-config <file>',
  "with --decode: the API server's file with the encryption keys",
] as const

export function decodeOptions({
  decode = false,
  encryptionProviderConfig,
}: DecodeFlags): DecodeOptions {
  if (encryptionProviderConfig === undefined) return { isDecoded: decode }
  if (!decode) throw new UsageError('--encryption-provider-config needs --decode')
  return { isDecoded: true, encryptionConfig: encryptionProviderConfig }
}

/** Undefined: nobody has asked for it. @throws UsageError for a file that is no configuration */
export async function decodingFor(
  files: Files,
  { isDecoded, encryptionConfig }: DecodeOptions,
): Promise<Decoding | undefined> {
  if (!isDecoded) return undefined
  const { decodingWith } = await import('../output/decode.js')
  if (encryptionConfig === undefined) return decodingWith([])
  const { encryptionKeysIn } = await import('./encryption-config.js')
  return decodingWith(await encryptionKeysIn(files, encryptionConfig))
}
