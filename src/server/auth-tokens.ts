// This module creates the token provider that `--auth-token` selects (simple or JWT) and loads the
// keys that it needs.

import { errorMessage } from '../platform/error-message.js'
import type { Files } from '../platform/files/files.js'
import { normalizePem } from '../protocol/grpc/tls/pem.js'
import { JwtTokens } from '../storage/auth/jwt.js'
import { SimpleTokens, type TokenProvider } from '../storage/auth/token.js'
import { ConfigError, type ServerConfig } from './config.js'
import type { Platform } from './platform.js'

/**
 * Creates the configured token provider.
 * @throws ConfigError if a key cannot be read or the JWT options are invalid
 */
export async function createTokenProvider(
  { authToken, authTokenTtlSeconds }: ServerConfig,
  { files, clock, random }: Platform,
): Promise<TokenProvider> {
  if (authToken.kind === 'simple') return new SimpleTokens({ clock, random }, authTokenTtlSeconds)
  const { signMethod, ttlMs, publicKeyFile, privateKeyFile } = authToken
  try {
    return new JwtTokens(
      {
        signMethod,
        ttlMs,
        ...(publicKeyFile && { publicKey: await readKey(publicKeyFile, { signMethod, files }) }),
        ...(privateKeyFile && { privateKey: await readKey(privateKeyFile, { signMethod, files }) }),
      },
      clock,
    )
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error
    throw new ConfigError(`--auth-token: ${errorMessage(error)}`, { cause: error })
  }
}

/**
 * Reads a key file. An HMAC secret is used byte for byte and is never parsed as PEM, even if it
 * looks like PEM.
 */
async function readKey(file: string, { signMethod, files }: ReadKeyOptions): Promise<Buffer> {
  const bytes = await files.readFile(file)
  return signMethod.startsWith('HS') ? bytes : Buffer.from(normalizePem(bytes))
}

interface ReadKeyOptions {
  signMethod: string
  files: Files
}
