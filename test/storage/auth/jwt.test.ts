// Tests JSON web tokens: every signing method, and the invalid tokens and keys that must be
// rejected.
import { createHmac, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { type JwtOptions, JwtTokens } from '../../../src/storage/auth/jwt.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const login = { user: 'ann', tokenPrefix: '', index: 42, revision: 7 }
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const curve = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve })

interface KeyPair {
  privateKey: KeyObject
  publicKey: KeyObject
}

const keyPairs: Readonly<Record<string, KeyPair>> = {
  RS256: rsa,
  RS384: rsa,
  RS512: rsa,
  PS256: rsa,
  PS384: rsa,
  PS512: rsa,
  ES256: curve('P-256'),
  ES384: curve('P-384'),
  ES512: curve('P-521'),
  EdDSA: generateKeyPairSync('ed25519'),
}

const privatePem = (key: KeyObject) =>
  Buffer.from(key.export({ type: 'pkcs8', format: 'pem' }) as string)
const publicPem = (key: KeyObject) =>
  Buffer.from(key.export({ type: 'spki', format: 'pem' }) as string)

function createTokens(options: Omit<JwtOptions, 'ttlMs'>) {
  const clock = createManualClock()
  return { clock, tokens: new JwtTokens({ ttlMs: 300_000, ...options }, clock) }
}

describe.each(Object.entries(keyPairs))('%s', (signMethod, { privateKey, publicKey }) => {
  const bothKeys = { privateKey: privatePem(privateKey), publicKey: publicPem(publicKey) }

  test('identifies the user and the revision of the login', () => {
    const { tokens } = createTokens({ signMethod, ...bothKeys })
    const token = tokens.issue(login)
    expect(tokens.identify(token)).toEqual({ user: 'ann', revision: 7 })
    expect(JSON.parse(Buffer.from(token.split('.')[0] ?? '', 'base64url').toString())).toEqual({
      alg: signMethod,
      typ: 'JWT',
    })
  })

  test('a private key alone can sign, and a public key alone can only verify', () => {
    const signing = createTokens({ signMethod, privateKey: bothKeys.privateKey }).tokens
    const checking = createTokens({ signMethod, publicKey: bothKeys.publicKey }).tokens
    expect(checking.identify(signing.issue(login))?.user).toBe('ann')
    expect(() => checking.issue(login)).toThrow(
      'auth: token signing attempted with verify-only key',
    )
  })

  test('rejects a token that has been tampered with', () => {
    const { tokens } = createTokens({ signMethod, ...bothKeys })
    const [header, claims, signature] = tokens.issue(login).split('.')
    const forged = Buffer.from('{"username":"root","revision":7}').toString('base64url')
    expect(tokens.identify(`${header}.${forged}.${signature}`)).toBeUndefined()
    expect(tokens.identify(`${header}.${claims}.${signature?.slice(0, -4)}`)).toBeUndefined()
    expect(tokens.identify(`${header}.${claims}.`)).toBeUndefined()
    expect(tokens.identify(`${header}.${claims}`)).toBeUndefined()
  })
})

describe.each(['HS256', 'HS384', 'HS512'])('%s', (signMethod) => {
  test('accepts only tokens signed with the shared secret', () => {
    const { tokens } = createTokens({ signMethod, privateKey: Buffer.from('secret') })
    const other = createTokens({ signMethod, privateKey: Buffer.from('secret2') }).tokens
    expect(tokens.identify(tokens.issue(login))).toEqual({ user: 'ann', revision: 7 })
    expect(tokens.identify(other.issue(login))).toBeUndefined()
  })
})

describe('a token', () => {
  const secret = Buffer.from('secret')
  const signToken = (claims: object, header: object = { alg: 'HS256', typ: 'JWT' }) => {
    const parts = [header, claims].map((each) => {
      return Buffer.from(JSON.stringify(each)).toString('base64url')
    })
    const signature = createHmac('sha256', secret).update(parts.join('.')).digest('base64url')
    return [...parts, signature].join('.')
  }
  const claims = { username: 'ann', revision: 7 }

  test('expires after its TTL', () => {
    const { clock, tokens } = createTokens({ signMethod: 'HS256', privateKey: secret })
    const token = tokens.issue(login)
    clock.advance(299_000)
    expect(tokens.identify(token)?.user).toBe('ann')
    clock.advance(1_000)
    expect(tokens.identify(token)).toBeUndefined()
  })

  test.each<[string, object, object?]>([
    ['of the method none', claims, { alg: 'none' }],
    ['of another method', claims, { alg: 'HS512' }],
    ['without a user', { revision: 7 }],
    ['whose user is not a string', { ...claims, username: 1 }],
    ['without a revision', { username: 'ann' }],
    ['whose revision is not a number', { ...claims, revision: '7' }],
    ['whose expiry is not a number', { ...claims, exp: 'never' }],
    ['that is not yet valid', { ...claims, nbf: 5 }],
  ])('%s is rejected', (_, body, header) => {
    const { tokens } = createTokens({ signMethod: 'HS256', privateKey: secret })
    expect(tokens.identify(signToken(claims))?.user).toBe('ann')
    expect(tokens.identify(signToken(body, header))).toBeUndefined()
  })

  test.each(['', '.', '..', 'a.b.c', 'abc.42'])(
    'with the malformed text %j is rejected',
    (text) => {
      const { tokens } = createTokens({ signMethod: 'HS256', privateKey: secret })
      expect(tokens.identify(text)).toBeUndefined()
    },
  )

  test('that uses the public key as an HMAC secret is rejected', () => {
    const publicKey = publicPem(rsa.publicKey)
    const { tokens } = createTokens({ signMethod: 'RS256', publicKey })
    const confused = createTokens({ signMethod: 'HS256', privateKey: publicKey }).tokens
    expect(tokens.identify(confused.issue(login))).toBeUndefined()
  })
})

test.each<[string, Omit<JwtOptions, 'ttlMs'>, string | RegExp]>([
  ['an unknown method', { signMethod: 'XY256' }, 'auth: invalid auth signature method'],
  ['no keys', { signMethod: 'RS256' }, 'auth: missing key data'],
  ['no secret', { signMethod: 'HS256' }, 'auth: missing key data'],
  [
    'a key of another kind',
    { signMethod: 'ES256', privateKey: privatePem(rsa.privateKey) },
    'auth: the key cannot be used with ES256',
  ],
  [
    'a key of another curve',
    {
      signMethod: 'ES256',
      publicKey: publicPem(createPublicKey(privatePem(curve('P-384').privateKey))),
    },
    'auth: the key cannot be used with ES256',
  ],
  [
    'mismatched keys',
    {
      signMethod: 'EdDSA',
      privateKey: privatePem(generateKeyPairSync('ed25519').privateKey),
      publicKey: publicPem(generateKeyPairSync('ed25519').publicKey),
    },
    "auth: public and private keys don't match",
  ],
  [
    'invalid key data',
    { signMethod: 'RS256', publicKey: Buffer.from('hello') },
    /^auth: invalid key: /,
  ],
])('startup fails with %s', (_, options, message) => {
  expect(() => createTokens(options)).toThrow(message)
})
