// Tests that every command that applies a plan changes nothing if its user may write only some of
// the keys. A plan takes many transactions, so the server's own check would leave it half applied.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { type ContextsFixture, withContexts } from '../../../support/cli/with-contexts.js'
import { connected } from '../../../support/clients/connecting.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'

const server = suiteServer()
let root: Connection
let contexts: ContextsFixture

const tsctl = createTsctl(() => ({ env: { ...contexts.env, EDITOR: 'echo edited >' } }))

async function asRoot(line: string, stdin?: string): Promise<string> {
  return tsctl.ok(`${line} --context root`, { stdin })
}

/** The header has the revision, so this also shows a write that was reverted. */
const readAll = (): Promise<unknown> => root.kv.range({ key: openEnd, range_end: openEnd })

// alice may write every key except /app/z and /gone/z, each of which comes last in its plan.
beforeAll(async () => {
  const context = (user: string): string =>
    `  ${user}:\n    endpoints: [${server.endpoint}]\n    user: ${user}\n    password: secret\n`
  contexts = await withContexts(`current: alice\ncontexts:\n${context('alice')}${context('root')}`)
  // `edit` keeps a refused value in a temporary file.
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, contexts.folder)
  // These are the revisions 2, 3 and 4.
  for (const operations of [
    ['put /app/a old', 'put /app/z old', 'put /gone/a old', 'put /gone/z old'],
    ['put /app/a now', 'put /app/z now', 'put /new/a new', 'put /new/z new', 'put /part/a new'],
    ['del /gone/ --prefix'],
  ])
    await asRoot('txn', `\n${operations.join('\n')}\n\n\n`)
  for (const line of [
    'user add root:secret',
    'user add alice:secret',
    'role add partial',
    'role grant-permission partial read / --prefix',
    'role grant-permission partial readwrite ! /app/z',
    'role grant-permission partial readwrite /b /gone/z',
    'role grant-permission partial readwrite /h --from-key',
    'user grant-role alice partial',
    'auth enable',
  ])
    await asRoot(line)
  root = await connected(server.endpoint, { user: { name: 'root', password: 'secret' } })
})
afterAll(async () => {
  vi.unstubAllEnvs()
  contexts[Symbol.dispose]()
  await root.close()
})

test.each<[line: string, deniedKey: string, stdin?: string]>([
  ['del /app/ --prefix --name *', '/app/z'],
  ['del /app/ --prefix --where value=now', '/app/z'],
  ['copy /new /app', '/app/z'],
  ['copy /new /app --context root --to alice', '/app/z'],
  ['copy /part /app --prune --yes', '/app/z'],
  ['copy /app /moved --move --yes', '/app/z'],
  ['copy /new /gone --move --yes', '/gone/z'],
  ['import - --format json --to-prefix /app/', '/app/z', '{"a":"new","z":"new"}'],
  ['import - --format json --to-prefix /app/ --prune --yes --force', '/app/z', '{"a":"new"}'],
  ['rollback /app --from @2 --yes', '/app/z'],
  ['rollback /app --from @1 --prune --yes', '/app/z'],
  ['rollback /app --changes 3 --yes', '/app/z'],
  ['rollback /gone --deleted --yes', '/gone/z'],
  ['mirror reset /new /app --context root --to alice --yes', '/app/z'],
  ['edit /app/z', '/app/z'],
])('`%s` changes nothing, and names %s', async (line, deniedKey, stdin) => {
  const before = await readAll()
  const { code, stdout, stderr } = await tsctl(line, { stdin })
  expect(await readAll()).toEqual(before)
  expect({ code, stdout, error: stderr.trimEnd().split('\n').at(-1) }).toEqual({
    code: 1,
    stdout: '',
    error: `Error: nothing written: this user has no write permission for ${deniedKey}`,
  })
})

test('`auth import` changes nothing without the role root', async () => {
  const before = await asRoot('auth export')
  const { code, stderr } = await tsctl('auth import - --yes', {
    stdin: before.replaceAll('partial', 'other'),
  })
  expect(await asRoot('auth export')).toBe(before)
  expect(`${code} ${stderr}`).toMatch(/^1 .*permission denied/s)
})

test('the preview of `ui` and `browse` refuses the plan', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'alice:secret' }
  await using ui = await startWebUiServer(['ui', '--write'], env)
  const before = await readAll()
  const { refusal } = await ui.call('plan', { what: 'deleteLevel', prefix: '/app/' })
  expect(await readAll()).toEqual(before)
  expect(refusal).toBe('this user may not write /app/z')
})
