// These tests exchange password hashes between the built program, whose executable uses Bun's
// bcrypt, and other implementations. Calls are concurrent, so that worker threads take some.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { PasswordHasher } from '../../../src/storage/auth/password.js'
import { etcdVectors, publishedVectors } from '../../storage/auth/bcrypt-vectors.js'
import { run } from '../../support/cli/run.js'
import { TokenClient } from '../../support/clients/token-client.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startServerProcess } from '../../support/servers/server-process.js'

/** This is the lowest cost for which the server uses worker threads. */
const cost = 8
const serverFlags = [`--bcrypt-cost=${cost}`]
const ownHasher = new PasswordHasher(cost, systemRandom)
const passwords = ['', 'a', 'a\0b', 'пароль 密码 🔑', 'x'.repeat(71), 'ä'.repeat(36)]

describe('the built program', () => {
  test('verifies the hashes of etcd, of tsctl on Node and of other libraries', async () => {
    await using server = await startServerProcess(serverFlags)
    await using client = new TokenClient(server.port)
    const vectors = [
      ...publishedVectors,
      ...etcdVectors.map(([, ...vector]) => vector),
      ...passwords.map((password) => [password, ownHasher.hashSync(password)]),
      ['y'.repeat(100), ownHasher.hashSync('y'.repeat(72))],
      ['2y', ownHasher.hashSync('2y').replace('$2a', '$2y')],
    ]
    for (const [, hash] of vectors) {
      await client.call('UserAdd', { name: hash, password: 'replaced' })
      await client.call('UserChangePassword', { name: hash, hashedPassword: btoa(hash) })
    }
    await client.call('UserAdd', { name: 'root', password: 'root' })
    await client.call('UserGrantRole', { user: 'root', role: 'root' })
    await client.call('AuthEnable', {})

    const logIn = (prefix: string) =>
      Promise.all(
        vectors.map(([password, name]) =>
          client.outcome('Authenticate', { name, password: prefix + password }),
        ),
      )
    expect(await logIn('')).toEqual(vectors.map(() => 'ok'))
    expect(await logIn('!')).toEqual(vectors.map(() => expect.stringMatching(/invalid user ID/)))
    expect(server.log.join('\n')).not.toContain('thread')
  })

  test("stores hashes in etcd's form, which tsctl on Node verifies", async () => {
    const folder = testDir()
    await using server = await startServerProcess(serverFlags)
    await using client = new TokenClient(server.port)
    await Promise.all(
      passwords.map((password, index) => client.call('UserAdd', { name: `u${index}`, password })),
    )
    const file = path.join(folder, 'snapshot.db')
    await run(['snapshot', 'save', file, `--endpoints=${server.endpoint}`], { connection: 'real' })

    // The database has the users in the order of their names.
    const hashes = readFileSync(file, 'latin1').match(/\$2a\$08\$.{53}/g) ?? []
    const results = hashes.map((hash, index) => ownHasher.matches(passwords[index], hash))
    expect(await Promise.all(results)).toEqual(passwords.map(() => true))
    expect(server.log.join('\n')).not.toContain('thread')
  })
})
