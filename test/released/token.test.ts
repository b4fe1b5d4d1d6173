// These tests check that a token that a released version has printed for a context still replaces
// the login of that context.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../support/cli/run.js'
import { releases } from './releases.js'

const withToken = releases.filter(({ folder }) => existsSync(path.join(folder, 'token')))

test.each(withToken)('the token of $name is recognized by its hash', async (release) => {
  const folder = path.join(release.folder, 'token')
  const issued = readFileSync(path.join(folder, 'token.txt'), 'utf8').trim()
  async function sentToken(token: string): Promise<string | undefined> {
    const env = { XDG_CONFIG_HOME: folder, XDG_STATE_HOME: folder, ETCDCTL_AUTH_JWT_TOKEN: token }
    const connection = () => ({ kv: { put: async () => ({}) } })
    const argv = ['put', 'k', 'v', '--context', 'prod']
    const { code, dialled } = await run(argv, { env, connection, stdin: 'secret\n' })
    expect(code).toBe(0)
    return dialled[0]?.token?.reveal()
  }
  expect(await sentToken(issued)).toBe(issued)
  expect(await sentToken('another.7')).toBeUndefined()
})
