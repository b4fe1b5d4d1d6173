// Tests `copy --move`: an old key is deleted only together with the write of its copy, and one undo
// restores everything. A proxy loses messages, and lets another client write at a chosen moment.
import { beforeEach, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl, type TsctlResult } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { type Drop, startDroppingProxy } from '../../../support/network/dropping-proxy.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

// With this odd limit, splitting a transaction by operations would separate a pair.
const server = suiteServer({ config: { maxTxnOps: 5 } })
const etcd = suiteResource(() => new Etcd(server.endpoint))
const proxy = suiteResource(() => startDroppingProxy(server.endpoint))
const contexts = suiteResource(() =>
  withContexts(`contexts:\n  safe:\n    endpoints: [${server.endpoint}]\n    protect: [/a/z]\n`),
)

const tsctl = createTsctl(() => ({
  server,
  env: { ...contexts.env, XDG_STATE_HOME: contexts.folder },
}))
const direct = async (line: string): Promise<string> => (await tsctl(line)).stdout
const moveThroughProxy = (options?: RunOptions) =>
  tsctl(`copy /a /b --move --yes --endpoints ${proxy.endpoint}`, options)
const terminal = { columns: 80 }

async function dump(): Promise<string> {
  const pairs: string[] = []
  for await (const { key, valueBytes } of etcd.list('/')) pairs.push(`${key}=${valueBytes}`)
  return pairs.join(' ')
}

async function undo({ stderr }: TsctlResult, expectedCode = 0): Promise<string> {
  const commands = [...stderr.matchAll(/undo: tsctl .*(rollback .*)/g)]
  expect(commands).toHaveLength(1)
  const result = await tsctl(`${commands[0]?.[1]} --yes`)
  expect(result.code, result.stderr).toBe(expectedCode)
  return result.stderr
}

const initial = '/a=0 /a/x=1 /a/y=2 /a/z=3 /ab=4 /b/y=old /b/z=3'
const moved = '/ab=4 /b=0 /b/x=1 /b/y=2 /b/z=3'

beforeEach(async () => {
  proxy.choose = () => undefined
  await etcd.deletePrefix('/')
  const pairs = initial.split(' ').map((pair) => pair.split('='))
  await Promise.all(pairs.map(([key = '', value = '']) => etcd.put(key, value)))
})

test('renames a prefix, and one undo reverts that even after a compaction', async () => {
  const result = await tsctl('copy /a /b --move', { terminal, stdin: 'y\n' })
  expect(result.shown).toContain('4 written, 4 deleted')
  expect(await dump()).toBe(moved)
  await compact()
  await undo(result)
  expect(await dump()).toBe(initial)
})

test('renames one key to a name that begins with the old one', async () => {
  expect(await direct('copy /ab /abc --move --yes')).toBe('1 written, 1 deleted\n')
  expect(await dump()).toBe(initial.replace('/ab=', '/abc='))
})

test('a refused `rollback --prune` names the overwritten keys, as a move does', async () => {
  const { header } = JSON.parse(await direct('get /a -w json'))
  await direct('put /a/y changed')
  await direct('put /a/new 1')
  const { code, stderr } = await tsctl(`rollback /a --from ${header.revision} --prune`)
  expect(code).toBe(7)
  expect(stderr).toContain('  ~ /a/y\n  - /a/new\nError: nothing written')
})

test.each([
  ['/a/y /b/y --dry-run', 0, '~ /b/y\n- /a/y\n'],
  ['/a /b', 7, 'overwrite 2 existing values, delete 4 keys and create 2; use --yes'],
  ['/a/y /b/y', 7, '  ~ /b/y\n  - /a/y\nError: nothing written: this would overwrite 1 existing'],
  ['/none /b --yes', 7, 'no keys to move'],
  ['/a /b --yes --context safe', 7, 'protects /a/z'],
  ['/a /b --dry-run --context safe', 7, 'without --dry-run, this would fail'],
  ['/a /a/new --yes', 128, 'one prefix contains the other'],
  ['/a/x/ /a --yes', 128, 'one prefix contains the other'],
  ['/a /a/ --yes', 128, 'one prefix contains the other'],
  ['/a /b --yes --prune', 128, 'cannot be used with --prune'],
  ['/a /b --yes --from 2', 128, 'cannot be used with --from'],
  ['/a /b --yes --to safe', 128, 'cannot be used with --to'],
])('`copy --move %s` changes nothing', async (args, expectedCode, text) => {
  const { code, shown } = await tsctl(`copy --move ${args}`)
  expect([code, shown]).toEqual([expectedCode, expect.stringContaining(text)])
  expect(await dump()).toBe(initial)
})

test('a key that --if-absent skips keeps its old name', async () => {
  expect((await tsctl('copy /a /b --move --yes --if-absent')).code).toBe(7)
  expect(await dump()).toBe('/a/y=2 /a/z=3 /ab=4 /b=0 /b/x=1 /b/y=old /b/z=3')
})

test('a leased key stays, unless --leases keep moves it with its lease', async () => {
  await direct('put /a/x 1 --ttl 1h')
  const leaseOf = async (key: string) => JSON.parse(await direct(`get ${key} -w jsonl`)).lease
  const lease = await leaseOf('/a/x')
  expect((await tsctl('copy /a /b --move --yes')).stderr).toContain('1 key has a lease')
  expect(await dump()).toBe('/a/x=1 /ab=4 /b=0 /b/y=2 /b/z=3')
  const result = await tsctl('copy /a /b --move --yes --leases keep', { terminal })
  expect([await dump(), await leaseOf('/b/x')]).toEqual([moved, lease])
  await undo(result)
  expect(await leaseOf('/a/x')).toBe(lease)
})

/** Applies `drop` to the first transaction that moves `key`, which it compares and deletes. */
function dropMoveOf(key: string, drop: Drop): void {
  proxy.choose = (method, request) => {
    // The first attempt has all four keys, and the server rejects it as too large.
    const isMove = method === 'Txn' && request.indexOf(key) < request.lastIndexOf(key)
    if (!isMove || request.includes('/a/x')) return undefined
    proxy.choose = () => undefined
    return drop
  }
}

test.each([
  ['put /a/y theirs', '/a/y', '/a/y=theirs /ab=4 /b=0 /b/x=1 /b/y=old /b/z=3'],
  ['put /b/y theirs', '/b/y', '/a/y=2 /ab=4 /b=0 /b/x=1 /b/y=theirs /b/z=3'],
  ['put /b/y 2', '/b/y', '/a/y=2 /ab=4 /b=0 /b/x=1 /b/y=2 /b/z=3'],
  ['del /a/y', '/a/y', '/ab=4 /b=0 /b/x=1 /b/y=old /b/z=3'],
])('a key is not moved after a concurrent `%s`', async (line, key, expected) => {
  dropMoveOf('/a/y', { what: 'request', meanwhile: () => direct(line) })
  const { code, stderr } = await moveThroughProxy()
  expect([code, stderr]).toEqual([7, expect.stringContaining(`skipped: ${key}\n`)])
  expect(await dump()).toBe(expected)
})

test('after a lost response, a key that was created again is kept, also by the undo', async () => {
  dropMoveOf('/a/y', { what: 'response', meanwhile: () => direct('put /a/y theirs') })
  const result = await moveThroughProxy({ terminal })
  expect([result.code, await dump()]).toEqual([0, `/a/y=theirs ${moved}`])
  await undo(result, 7)
  expect(await dump()).toBe(initial.replace('/a/y=2', '/a/y=theirs').replace('old', '2'))
})

async function compact(): Promise<void> {
  await direct('put other 1')
  await direct(`compaction ${JSON.parse(await direct('get x -w json')).header.revision}`)
}

test.each([false, true])('an undo keeps the only copy of a value; compacted: %s', async (is) => {
  const result = await tsctl('copy /a /b --move --yes', { terminal })
  await direct('put /a/x theirs')
  if (is) await compact()
  const report = await undo(result, 7)
  expect(report).toContain('1 key is not moved back, because its old name was written again')
  expect(report).not.toContain('not reverted')
  expect(await dump()).toBe('/a=0 /a/x=theirs /a/y=2 /a/z=3 /ab=4 /b/x=1 /b/y=old /b/z=3')
})

test('an undo keeps a key that was made permanent if its old lease has ended', async () => {
  await direct('put /a/x 1 --ttl 1h')
  const { lease } = JSON.parse(await direct('get /a/x -w jsonl'))
  const result = await tsctl('copy /a/x /b/x --move --yes --leases drop', { terminal })
  await direct(`lease revoke ${lease}`)
  expect(await undo(result, 7)).toContain('its lease has ended: /b/x')
  expect(await direct('get /b/x --print-value-only')).toBe('1\n')
})

test('an undo reads only the two prefixes, and can itself be undone', async () => {
  const result = await tsctl('copy /a/ /c --move --yes', { terminal })
  const [, command = ''] = /undo: tsctl .*(rollback .*)/.exec(result.stderr) ?? []
  expect(command).toMatch(
    /^rollback \/c\/ --moved-from \/a\/ --changes [\d-]+ --fingerprint \w{8}$/,
  )
  const afterMove = await dump()
  const undone = await tsctl(`${command} --yes`, { terminal })
  expect(await dump()).toBe(initial)
  await undo(undone)
  expect(await dump()).toBe(afterMove)
})

test.each([
  ['/b --moved-from /a --from 2', 'needs --changes'],
  ['--moved-from /a --changes 2', 'name both prefixes'],
  ['/a/b --moved-from /a --changes 2', 'must not contain each other'],
  ['/b/ --moved-from /a --changes 2', 'with a trailing separator'],
])('`rollback %s` is refused', async (args, text) => {
  const { code, stderr } = await tsctl(`rollback ${args}`)
  expect([code, stderr]).toEqual([128, expect.stringContaining(text)])
})

test('an undo moves a key back if the lease of the value that it replaced has ended', async () => {
  await direct('put /b/x leased --ttl 1h')
  const { lease } = JSON.parse(await direct('get /b/x -w jsonl'))
  const result = await tsctl('copy /a /b --move --yes --leases keep', { terminal })
  await direct(`lease revoke ${lease}`)
  await undo(result)
  expect(await dump()).toBe(initial)
})

test('an undo exits with 7 if a key stays at its new name because it has changed', async () => {
  const result = await tsctl('copy /a /b --move --yes', { terminal })
  await direct('put /b/x theirs')
  expect(await undo(result, 7)).toContain('/b/x')
})

test('a key is not renamed to the directory into which the user meant to move it', async () => {
  expect((await tsctl('copy /ab /b/ --move --yes')).code).toBe(128)
  expect(await dump()).toBe(initial)
})
