// This module implements --decode and the flags that modify it. --encryption-provider-config names
// the Kubernetes API server's configuration file, which holds the keys for decrypting encrypted
// values. --show-managed-fields has the same meaning as in kubectl.

import type { Files } from '../../../platform/files/files.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import type { ArgsDeclaration } from '../arguments/declaration.js'
import { textOf } from '../arguments/flag-values.js'

export interface DecodeFlags {
  decode?: boolean | undefined
  encryptionProviderConfig?: string | undefined
  showManagedFields?: boolean | undefined
}

/** The arguments of `option()` that declare --encryption-provider-config. */
export const encryptionConfigFlag = [
  '--encryption-provider-config <file>',
  "with --decode: the API server's encryption configuration file",
  textOf('path'),
] as const

/** Declares the three flags, which `ctx.out.loadDecoder()` reads. `help` describes --decode. */
export const decodeFlags =
  (help = 'print Kubernetes objects as YAML, indent JSON, and hex-dump binary values') =>
  (command: ArgsDeclaration) =>
    command
      .option('--decode', help, false)
      .option(...encryptionConfigFlag)
      .option(
        '--show-managed-fields',
        'with --decode: show the managedFields of Kubernetes objects',
      )
      .needs('encryption-provider-config', 'decode')
      .needs('show-managed-fields', 'decode')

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
