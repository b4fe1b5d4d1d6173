// This module implements JWT auth tokens (RFC 7519). Any member that has the key can verify such a
// token without having applied the login.
//
//     header.claims.signature     each base64url; claims {"username", "revision", "exp"}
//
// A token is bound to the auth revision at the time of login. After any change to users or roles,
// requests that access keys are rejected because the token's revision is old, and the client logs
// in again.
import * as crypto from 'node:crypto'
import { errorMessage } from '../../platform/error-message.js'
import type { Clock } from '../../platform/time/clock.js'
import { type Identity, type Login, TokenError, type TokenProvider } from './token.js'

export interface JwtOptions {
  /** The JWT algorithm, such as RS256, PS384, ES512, HS256 or EdDSA. */
  signMethod: string
  /** The private key in PEM format, or the secret for an HS algorithm. */
  privateKey?: Buffer
  /** The public key in PEM format. Without a private key, tokens can be verified but not issued. */
  publicKey?: Buffer
  ttlMs: number
}

interface Signer {
  /** Signs data. This field is undefined if the signer can only verify. */
  sign: ((data: Buffer) => Buffer) | undefined
  verify(data: Buffer, signature: Buffer): boolean
}

export class JwtTokens implements TokenProvider {
  readonly storedCount = 0
  readonly #clock: Pick<Clock, 'wall'>
  readonly #method: string
  readonly #ttlMs: number
  readonly #signer: Signer

  /**
   * Creates the token provider.
   * @throws TokenError if the signing method or the keys are invalid.
   */
  constructor(options: JwtOptions, clock: Pick<Clock, 'wall'>) {
    this.#clock = clock
    this.#method = options.signMethod
    this.#ttlMs = options.ttlMs
    this.#signer = createSigner(options)
  }

  generatePrefix(): string {
    return ''
  }

  register(): void {}

  issue({ user, revision }: Login): string {
    if (this.#signer.sign === undefined) {
      throw new TokenError('auth: token signing attempted with verify-only key')
    }
    const exp = Math.floor((this.#clock.wall() + this.#ttlMs) / 1000)
    const signingInput = [
      { alg: this.#method, typ: 'JWT' },
      { exp, revision, username: user } satisfies JwtClaimsJson,
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    return `${signingInput}.${this.#signer.sign(Buffer.from(signingInput)).toString('base64url')}`
  }

  requiredIndex(): number {
    return 0
  }

  identify(token: string): Identity | undefined {
    const [header, claims, signature, ...extraParts] = token.split('.')
    if (
      header === undefined ||
      claims === undefined ||
      signature === undefined ||
      extraParts.length > 0
    ) {
      return undefined
    }
    // Accept only the configured algorithm. The token's own `alg` is untrusted and could be "none".
    if (decodeJsonSegment(header)?.alg !== this.#method) return undefined
    const signatureBytes = Buffer.from(signature, 'base64url')
    if (!this.#signer.verify(Buffer.from(`${header}.${claims}`), signatureBytes)) return undefined
    return this.#identityFromClaims(decodeJsonSegment(claims) ?? {})
  }

  equivalents(token: string): readonly string[] {
    return [token]
  }

  invalidateUser(): void {}

  invalidateAll(): void {}

  #identityFromClaims(claims: Readonly<Record<string, unknown>>): Identity | undefined {
    const { username, revision, exp, nbf } = claims
    if (typeof username !== 'string' || typeof revision !== 'number') return undefined
    const nowSeconds = this.#clock.wall() / 1000
    if (exp !== undefined && !(typeof exp === 'number' && nowSeconds < exp)) return undefined
    if (nbf !== undefined && !(typeof nbf === 'number' && nowSeconds >= nbf)) return undefined
    return { user: username, revision }
  }
}

/** Public format: the claims of a token, with etcd's names. */
interface JwtClaimsJson {
  exp: number
  revision: number
  username: string
}

function decodeJsonSegment(part: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString())
    return typeof value === 'object' && value !== null ? { ...value } : undefined
  } catch {
    return undefined // Text that is not JSON cannot be part of a valid token.
  }
}

/** The elliptic curves of the ES algorithms, by their Node.js names. */
const curves: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
}

function createSigner(options: JwtOptions): Signer {
  const [, family, bits] = /^(RS|PS|ES|HS)(256|384|512)$/.exec(options.signMethod) ?? []
  const hash = `sha${bits}`
  if (family === 'HS') return createHmacSigner(options, hash)
  if (options.signMethod === 'EdDSA')
    return createKeyPairSigner(options, { keyType: 'ed25519', hash: null })
  if (family === 'RS') return createKeyPairSigner(options, { keyType: 'rsa', hash })
  if (family === 'ES') {
    return createKeyPairSigner(options, {
      keyType: 'ec',
      hash,
      signOptions: { dsaEncoding: 'ieee-p1363' },
    })
  }
  if (family !== 'PS') throw new TokenError('auth: invalid auth signature method')
  const padding = crypto.constants.RSA_PKCS1_PSS_PADDING
  return createKeyPairSigner(options, {
    keyType: 'rsa',
    hash,
    signOptions: { padding, saltLength: crypto.constants.RSA_PSS_SALTLEN_DIGEST },
    verifyOptions: { padding, saltLength: crypto.constants.RSA_PSS_SALTLEN_AUTO },
  })
}

function createHmacSigner({ privateKey }: JwtOptions, hash: string): Signer {
  if (privateKey === undefined || privateKey.length === 0) {
    throw new TokenError('auth: missing key data')
  }
  const computeMac = (data: Buffer) => crypto.createHmac(hash, privateKey).update(data).digest()
  return {
    sign: computeMac,
    verify(data, actual) {
      const expected = computeMac(data)
      return actual.length === expected.length && crypto.timingSafeEqual(actual, expected)
    },
  }
}

type SignatureOptions = Omit<crypto.SignKeyObjectInput, 'key'>

interface KeyAlgorithm {
  keyType: string
  hash: string | null
  signOptions?: SignatureOptions
  /** The options for verification. They default to `signOptions`. */
  verifyOptions?: SignatureOptions
}

function createKeyPairSigner(options: JwtOptions, algorithm: KeyAlgorithm): Signer {
  const { keyType, hash, signOptions = {}, verifyOptions = signOptions } = algorithm
  const privateKey = options.privateKey && parseKey(options.privateKey, crypto.createPrivateKey)
  const publicKey = options.publicKey && parseKey(options.publicKey, crypto.createPublicKey)
  const key = privateKey === undefined ? publicKey : crypto.createPublicKey(privateKey)
  if (key === undefined) throw new TokenError('auth: missing key data')
  const curve = curves[options.signMethod]
  const hasExpectedCurve = curve === undefined || key.asymmetricKeyDetails?.namedCurve === curve
  if (key.asymmetricKeyType !== keyType || !hasExpectedCurve) {
    throw new TokenError(`auth: the key cannot be used with ${options.signMethod}`)
  }
  if (publicKey !== undefined && !publicKey.equals(key)) {
    throw new TokenError("auth: public and private keys don't match")
  }
  return {
    sign: privateKey && ((data) => crypto.sign(hash, data, { key: privateKey, ...signOptions })),
    verify: (data, signature) => crypto.verify(hash, data, { key, ...verifyOptions }, signature),
  }
}

function parseKey(pem: Buffer, parse: (pem: Buffer) => crypto.KeyObject): crypto.KeyObject {
  try {
    return parse(pem)
  } catch (error) {
    throw new TokenError(`auth: invalid key: ${errorMessage(error)}`, { cause: error })
  }
}
