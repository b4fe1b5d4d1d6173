// Tests the check that precedes a proposal, on a member that lags behind its cluster.
import { expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { Permission_Type } from '../../../src/protocol/etcd/gen/auth.js'
import { PutRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { precheck } from '../../../src/server/rpc/precheck.js'
import { Alarms } from '../../../src/storage/apply/alarm.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { AuthStore } from '../../../src/storage/auth/store.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const key = Buffer.from('key')

/** Checks a put by `ann`. The member applies `pendingEntries` during a linearizable read. */
function checkPut(pendingEntries: (auth: AuthStore) => void) {
  const tokens = new SimpleTokens({ clock: createManualClock(), random: systemRandom }, 300)
  const auth = new AuthStore({ tokens, passwords: new PasswordHasher(4, systemRandom) })
  for (const name of ['root', 'ann'])
    auth.addUser({ name, password: Buffer.alloc(0), noPassword: true })
  auth.grantRole('root', 'root')
  auth.addRole('writer')
  auth.grantPermission('writer', { permType: Permission_Type.WRITE, key, range_end: Buffer.of() })
  auth.enable()
  const deps = {
    auth,
    alarms: new Alarms(),
    access: { identify: () => ({ user: 'ann', revision: auth.revision }) },
    node: { linearizable: () => new Promise(setImmediate).then(() => pendingEntries(auth)) },
    proposer: { pendingCount: 0 },
    store: { revision: 1 },
  }
  return precheck(deps, { put: PutRequest.fromPartial({ key }) }, {})
}

test('a permission that the member has not yet applied is honored', async () => {
  expect(await checkPut((auth) => auth.grantRole('ann', 'writer'))).toMatchObject({
    user: 'ann',
  })
})

test('a permission that the newest state lacks too is refused', async () => {
  await expect(checkPut(() => {})).rejects.toThrow('permission denied')
})
