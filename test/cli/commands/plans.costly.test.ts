// Tests `rollback` and `copy`: which keys they change, which they leave alone, and how changes are
// undone.
import { cp, rm } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

/** Returns every key with the given prefix, as `key=value`. */
async function keysWithPrefix(prefix: string): Promise<string> {
  const lines = (await tsctl.summary('get', prefix, '--prefix'))
    .replace(/^0( \| )?/, '')
    .split('\n')
  return lines
    .map((line, index) => (index % 2 === 0 ? `${line}=` : `${line} `))
    .join('')
    .trim()
}

const revision = async (): Promise<number> =>
  JSON.parse((await tsctl.summary('get x -w json')).slice(4)).header.revision

beforeEach(async () => {
  await tsctl("del '' --prefix --yes")
  await tsctl("txn --then 'put app/a 1' --then 'put app/b 2' --then 'put application 3'")
})

test('rollback --from restores changed and deleted keys, and deletes new keys only with --prune', async () => {
  const oldRevision = String(await revision())
  await tsctl('put app/a 9')
  await tsctl('del app/b')
  await tsctl('put app/c 3')
  await tsctl('put application 9')
  expect(await tsctl.summary('rollback app --from', oldRevision, '--dry-run')).toMatch(
    /^0 \| ~ app\/a\n\+ app\/b \| 1 key/,
  )
  expect(await tsctl.summary('rollback app --from', oldRevision)).toMatch(
    /^0 \| 2 written, 0 deleted \| 1 key/,
  )
  expect(await keysWithPrefix('app')).toBe('app/a=1 app/b=2 app/c=3 application=9')
  expect(await tsctl.summary('rollback app --from', oldRevision)).toMatch(/^0 \| nothing to change/)
  expect(await tsctl.summary('rollback app --from', oldRevision, '--prune')).toMatch(
    /^7 \| Error: nothing written/,
  )
  expect(await keysWithPrefix('app/')).toBe('app/a=1 app/b=2 app/c=3')
  expect(await tsctl.summary('rollback app --from', oldRevision, '--prune', '--yes')).toBe(
    '0 | 0 written, 1 deleted',
  )
  expect(await keysWithPrefix('app/')).toBe('app/a=1 app/b=2')
})

test('rollback --changes reverts the given revisions, except for keys that changed since', async () => {
  const before = await revision()
  await tsctl('put app/a 9')
  await tsctl('del app/b')
  await tsctl('put app/c 3')
  await tsctl('put app/d 4')
  const changes = `${before + 1}-${before + 4}`
  await tsctl('put app/d 5')
  expect(await tsctl.summary('rollback --changes', changes)).toMatch(/^7 /)
  expect(await tsctl.summary('rollback --changes', changes, '--yes')).toBe(
    '7 | 2 written, 1 deleted | Error: some keys were not reverted; check them, or leave them out with a narrower prefix',
  )
  expect(await keysWithPrefix('app/')).toBe('app/a=1 app/b=2 app/d=5')
})

test('copy --dry-run --diff shows how values would change without changing them', async () => {
  await tsctl('put new/a 7')
  await tsctl('put new/c 8')
  const args = ['copy', 'app', 'new', '--prune', '--dry-run']
  expect(await tsctl.summary(args, '--diff')).toBe(
    '0 | ~ new/a\n    -7\n    +1\n+ new/b\n    +2\n- new/c\n    -8',
  )
  expect(await tsctl.summary(args)).toBe('0 | ~ new/a\n+ new/b\n- new/c')
  expect(await tsctl.summary(args, '--diff', '-w', 'csv')).toMatch(
    /^0 \| change,key,before,after\n/,
  )
  expect(await tsctl.summary('copy app new --diff')).toMatch(
    /^128 \| Error: --diff needs --dry-run/,
  )
  expect(await keysWithPrefix('new')).toBe('new/a=7 new/c=8')
})

test('on a terminal, copy replaces values without a prompt or a notice', async () => {
  const environment = { connection: 'real', env: { ETCDCTL_ENDPOINTS: server.endpoint } } as const
  await tsctl('put new/a 7')
  const args = ['copy', 'app', 'new']
  const { code, stderr } = await run(args, { ...environment, terminal: { columns: 80 } })
  expect(code).toBe(0)
  expect(stderr).not.toContain('existing value')
})

test('copy writes one prefix to another, and --prune makes them equal', async () => {
  await tsctl('put new/z 26')
  expect(await tsctl.summary('copy app new')).toMatch(
    /^0 \| 2 written, 0 deleted \| 1 key is not in/,
  )
  expect(await keysWithPrefix('new/')).toBe('new/a=1 new/b=2 new/z=26')
  await tsctl('put app/a 2')
  expect(await tsctl.summary('copy app new --if-absent')).toMatch(/^0 \| nothing to change/)
  expect(await tsctl.summary('copy app new --prune --yes')).toBe('0 | 1 written, 1 deleted')
  expect(await keysWithPrefix('new/')).toBe('new/a=2 new/b=2')
  expect(await tsctl.summary('copy app app/old --prune')).toMatch(/^128 .*overlap/)
})

test('copy --to writes to another cluster and handles leases according to --leases', async () => {
  await using other = await startEmbedded({ storage: 'memory' })
  await tsctl('put app/leased 1 --ttl 500s')
  const to = ['--to', `http://${other.endpoint}`]
  expect(await tsctl.summary('copy app', ...to)).toMatch(
    /^7 \| 2 written, 0 deleted \| .*--leases skip/,
  )
  expect(await tsctl.summary('copy app', ...to, '--leases', 'renew')).toBe(
    '0 | 1 written, 0 deleted',
  )
  const onOther = createTsctl({ server: other })
  expect(await onOther.summary('get app/leased --print-value-only')).toBe('0 | 1')
  const [id = ''] = /[0-9a-f]{16}/.exec(await onOther.summary('lease list')) ?? []
  expect(await onOther.summary('lease timetolive', id)).toContain('TTL(500s)')
})

test('--leases renew reads the TTL from a snapshot file and from the WAL of a member', async () => {
  const dir = testDir()
  const [backup, member] = [path.join(dir, 'backup.db'), path.join(dir, 'member')]
  await using other = await startEmbedded()
  await other.restart() // After the restart, its database records that it is the only member.
  const onOther = createTsctl({ server: other })
  await onOther('put app/leased 1 --ttl 500s')
  await onOther('snapshot save', backup)
  // This copy looks like the directory of a killed member: the lease is only in the WAL.
  await cp(other.dataDir, member, { recursive: true })
  await rm(path.join(member, 'member/tsctl.lock'), { force: true })
  for (const [index, source] of [backup, member].entries()) {
    const to = `new${index}`
    const args = ['copy', 'app', to, '--from', source, '--leases', 'renew']
    expect(await tsctl.summary(args)).toBe('0 | 1 written, 0 deleted')
    const row = JSON.parse(
      (await tsctl.summary('get', `${to}/leased`, '-w', 'jsonl')).slice('0 | '.length),
    )
    expect(await tsctl.summary('lease timetolive', row.lease)).toContain('TTL(500s)')
    expect(await tsctl.summary('export app --from', source)).toContain('"ttl":500')
  }
})
