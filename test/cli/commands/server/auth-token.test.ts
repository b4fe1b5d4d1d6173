// Tests the parsing of --auth-token, and how the token and password flags reach the server
// configuration.
import { expect, test } from 'vitest'
import { parseServerSettings } from '../../../../src/cli/commands/server/flags.js'
import { createFlagLookup } from '../../../../src/cli/commands/server/setting.js'
import { parseAuthToken } from '../../../../src/cli/commands/server/setting-values.js'

test.each<[text: string, setting: ReturnType<typeof parseAuthToken>]>([
  ['simple', { kind: 'simple' }],
  [
    'jwt,sign-method=RS256,priv-key=a.key,pub-key=a.pub,ttl=10m',
    {
      kind: 'jwt',
      signMethod: 'RS256',
      privateKeyFile: 'a.key',
      publicKeyFile: 'a.pub',
      ttlMs: 600_000,
    },
  ],
  [
    'jwt,pub-key=a.pub,sign-method=ES384',
    { kind: 'jwt', signMethod: 'ES384', publicKeyFile: 'a.pub', ttlMs: 300_000 },
  ],
  ['jwt,sign-method=HS256,ttl=0', { kind: 'jwt', signMethod: 'HS256', ttlMs: 300_000 }],
])('parses --auth-token=%s', (text, setting) => {
  expect(parseAuthToken(text)).toEqual(setting)
})

test.each([
  ['', 'the kind must be simple or jwt'],
  ['magic', 'the kind must be simple or jwt'],
  ['jwt', 'sign-method is missing'],
  ['jwt,sign-method', 'sign-method is not of the form name=value'],
  ['jwt,sign-method=a=b', 'sign-method=a=b is not of the form name=value'],
  ['jwt,sign-method=RS256,sign-method=RS256', 'an option is specified twice'],
  ['jwt,sign-method=RS256,key=k', 'unknown option key'],
  ['jwt,sign-method=RS256,ttl=5', 'time: missing unit in duration "5"'],
])('rejects %j: %s', (text, message) => {
  expect(() => parseAuthToken(text)).toThrow(message)
})

test('flags and variables reach the configuration, and flags take precedence', () => {
  const flags = { authToken: 'jwt,sign-method=HS256,priv-key=s,ttl=1s', bcryptCost: '12' }
  const env = { ETCD_AUTH_TOKEN: 'simple', ETCD_AUTH_TOKEN_TTL: '60' }
  expect(
    parseServerSettings(createFlagLookup(flags, env), { logLevel: 'info' }).overrides,
  ).toMatchObject({
    authToken: { kind: 'jwt', signMethod: 'HS256', privateKeyFile: 's', ttlMs: 1_000 },
    authTokenTtlSeconds: 60,
    bcryptCost: 12,
  })
})

test('an invalid value is reported with the name of its flag', () => {
  const settings = () =>
    parseServerSettings(createFlagLookup({ authToken: 'magic' }, {}), { logLevel: 'info' })
  expect(settings).toThrow(
    'invalid value "magic" for flag --auth-token: the kind must be simple or jwt',
  )
})
