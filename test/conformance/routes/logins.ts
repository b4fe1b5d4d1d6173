// This module lists the logins with which a client identifies itself, and the ways to give them.
import { tlsFixture } from '../../support/network/tls-fixture.js'

export interface Login {
  readonly name: string
  /** The global flags of the login, by name. With `cert`, the members require TLS. */
  readonly flags: Readonly<Partial<Record<'cacert' | 'cert' | 'key' | 'user', string>>>
  /** Set if the members issue JWTs that expire after seconds, instead of simple tokens. */
  readonly hasShortTokens?: true
}

/** How a command receives its login, together with the endpoints and the proxy of its route. */
export const sources = ['flags', 'variables', 'a context'] as const
export type Source = (typeof sources)[number]

export const root = { name: 'root', password: 'secret' }

const user = `${root.name}:${root.password}`

const certificate = (name: string) => ({
  cacert: tlsFixture('ca.crt'),
  cert: tlsFixture(`${name}.crt`),
  key: tlsFixture(`${name}.key`),
})

/** Authentication is off. The results without a login are the reference for all others. */
export const noLogin: Login = { name: 'no login', flags: {} }

export const logins: readonly Login[] = [
  { name: 'a password', flags: { user } },
  // The common name of this certificate is root.
  { name: "a certificate's name", flags: certificate('client') },
  // The common name of this one is no user, so a call that omits the token is denied.
  { name: 'a certificate and a password', flags: { ...certificate('server'), user } },
  { name: 'a password and short JWTs', flags: { user }, hasShortTokens: true },
]

export const usesTls = ({ flags }: Login): boolean => flags.cert !== undefined

/** The name in a certificate does not reach the members through a proxy that terminates TLS. */
export const canUseRoute = (
  login: Login,
  { terminatesTls }: { terminatesTls?: boolean },
): boolean => !(terminatesTls && usesTls(login) && login.flags.user === undefined)
