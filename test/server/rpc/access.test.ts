// Tests how the caller of an RPC is identified: by a token, by a client certificate, or not at all.
// The server's authentication tests cover the same over a socket.
import { expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { Access } from '../../../src/server/rpc/access.js'
import { IndexWait } from '../../../src/server/wait.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { AuthStore } from '../../../src/storage/auth/store.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

function setUpAccess({ isCertificateChecked = true, linearizable = async () => {} } = {}) {
  const tokens = new SimpleTokens({ clock: createManualClock(), random: systemRandom }, 300)
  const auth = new AuthStore({ tokens, passwords: new PasswordHasher(4, systemRandom) })
  auth.addUser({ name: 'root', password: Buffer.alloc(0), noPassword: true })
  auth.grantRole('root', 'root')
  auth.enable()
  const applied = new IndexWait()
  applied.onApplied(10)
  const access = new Access({ auth, applied, node: { linearizable }, isCertificateChecked })
  return { auth, applied, access }
}

interface CallOptions {
  metadata?: Record<string, string>
  commonName?: string
  signal?: AbortSignal
}

const call = ({
  metadata = {},
  commonName,
  signal = new AbortController().signal,
}: CallOptions) => ({
  path: '',
  metadata,
  signal,
  peer: { address: '', ...(commonName === undefined ? {} : { commonName }) },
})

test('the common name of a certificate identifies the user', async () => {
  const { access, auth } = setUpAccess()
  const identity = await access.identify(call({ commonName: 'ann' }))
  expect(identity).toEqual({ user: 'ann', revision: auth.revision })
})

test('an unverified certificate identifies no user', async () => {
  const { access } = setUpAccess({ isCertificateChecked: false })
  expect(await access.identify(call({ commonName: 'ann' }))).toBeUndefined()
})

test('the certificate of a gateway does not identify its clients', async () => {
  const { access } = setUpAccess()
  const metadata = { 'grpcgateway-accept': '*/*' }
  expect(await access.identify(call({ commonName: 'gateway', metadata }))).toBeUndefined()
})

test('a token takes precedence over a certificate, even if it is invalid', async () => {
  const { access } = setUpAccess()
  const badTokenCall = call({ commonName: 'ann', metadata: { token: 'nonsense' } })
  await expect(access.identify(badTokenCall)).rejects.toMatchObject({ code: 'invalidAuthToken' })
})

test('a certificate for an unknown or empty user name is rejected', async () => {
  const { access } = setUpAccess()
  const unknownUser = access.require('root', call({ commonName: 'zoe' }))
  await expect(unknownUser).rejects.toMatchObject({ code: 'userNotFound' })
  const nameless = access.require('root', call({ commonName: '' }))
  await expect(nameless).rejects.toMatchObject({ code: 'userEmpty' })
})

test('no caller is identified or checked while authentication is disabled', async () => {
  const { access, auth } = setUpAccess()
  auth.disable()
  expect(access.identify(call({ commonName: 'ann' }))).toBeUndefined()
  expect(access.identify(call({ metadata: { token: 'nonsense' } }))).toBeUndefined()
  expect(access.check('/etcdserverpb.Maintenance/Hash', call({}))).toBeUndefined()
})

test('a token waits until its login has been applied on this member', async () => {
  const { access, auth, applied } = setUpAccess()
  const login = { user: 'ann', tokenPrefix: auth.tokens.generatePrefix(), index: 12, revision: 3 }
  const waiting = access.identify(call({ metadata: { token: auth.tokens.issue(login) } }))
  applied.onApplied(11)
  auth.tokens.register(login)
  applied.onApplied(12)
  expect(await waiting).toMatchObject({ user: 'ann' })
})

test('a call that is canceled while its token waits is rejected', async () => {
  const { access } = setUpAccess()
  const controller = new AbortController()
  const { signal } = controller
  const waiting = access.identify(call({ metadata: { token: 'letters.999999' }, signal }))
  controller.abort()
  await expect(waiting).rejects.toMatchObject({ code: 'invalidAuthToken' })
})

test('a token that ends with the index before its login waits for a committed login', async () => {
  const login = { user: 'root', tokenPrefix: 'abc', index: 11 }
  const { access, auth, applied } = setUpAccess({
    linearizable: async () => {
      auth.tokens.register({ ...login, revision: auth.revision })
      applied.onApplied(11)
    },
  })
  const identity = await access.identify(call({ metadata: { token: 'abc.10' } }))
  expect(identity?.user).toBe('root')
})
