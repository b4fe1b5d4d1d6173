// Tests `snapshot save --salvage`, and the findings and remedies of `doctor --from` that lead to
// it.
import { existsSync } from 'node:fs'
import { readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { quoteForLocalShell as quote } from '../../../../src/cli/runtime/suggested/suggested-command.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { isWindows, symlinkOrSkip } from '../../../support/programs/other-systems.js'
import {
  createMember,
  editFile,
  type Member,
  overwrite,
  pageBytes,
  puts,
  readSnapshot,
  zeroAround,
} from '../../../support/storage/member-directory.js'

const salvage = (target: string, from: string, ...flags: string[]) =>
  run(['snapshot', 'save', target, '--from', from, '--salvage', ...flags])

test('an exact result exits with 0, and its printed command restores the member', async () => {
  const { dir, db, target } = await createMember(puts(40))
  await rm(db)
  const result = await salvage(target, dir)
  expect([result.code, `${result.stdout}`]).toEqual([
    0,
    `Snapshot saved at ${target}\nRevision 40\n`,
  ])
  expect(result.stderr).toMatch(
    /^Recovered 39 keys at revision 40, from 40 WAL entries. Nothing is missing.\n/,
  )
  // On Windows, every path is printed in quotes.
  const command = isWindows ? lastLine(result).replaceAll('"', '') : lastLine(result)
  const [, ...args] = command.trim().split(' ')
  expect(args.join(' ')).toContain('--name m1 --initial-cluster m1=http://127.0.0.1:2380')
  expect((await run(args)).code).toBe(0)
  const revision = args.at(-1)
  expect(revision).toMatch(/^\d{14}$/)
  expect(`${(await salvage(target, dir)).stderr}`).toContain(`39 keys at revision ${revision}`)
})

test('--if-absent keeps an earlier file, and without it the overwriting is reported', async () => {
  const { dir, target } = await createMember(puts(4))
  const later = await createMember(puts(9))
  expect((await salvage(target, dir, '--if-absent')).stderr).not.toContain('overwritten')
  const first = await readFile(target)
  expect((await salvage(target, later.dir, '--if-absent')).code).toBe(7)
  expect((await run(['snapshot', 'save', target, '--from', later.dir, '--if-absent'])).code).toBe(7)
  expect(first.equals(await readFile(target))).toBe(true)
  const { code, stderr } = await salvage(target, later.dir)
  expect([code, stderr]).toEqual([0, expect.stringContaining('was overwritten')])
})

test('a member of a larger cluster gets no command that would restore it alone', async () => {
  const { dir, target } = await createMember(puts(4), { voters: 3 })
  const { stderr } = await salvage(target, dir)
  expect(stderr).toContain('every member the same file')
  expect(stderr).not.toContain('snapshot restore')
})

test('a WAL continues a snapshot of its own cluster only', async () => {
  const earlier = await createMember(puts(9))
  await salvage(earlier.target, earlier.dir)
  const continueWith = ({ dir, target }: Member) =>
    salvage(target, earlier.target, '--wal-dir', `${dir}/member/wal`)
  const later = await createMember(puts(20), { purged: 5 })
  expect((await continueWith(later)).stderr).toMatch(/^Recovered 19 keys .* Nothing is missing/)
  const foreign = await createMember(puts(20), { purged: 5, position: 7 })
  expect(lastLine(await continueWith(foreign))).toContain('is not known to be of the cluster')
})

test('an inexact result exits with 7, and names the users first', async () => {
  const { dir, db, wal, target } = await createMember(puts(40))
  await Promise.all([rm(wal), zeroAround(db, '<9>')])
  const { code, stderr } = await salvage(target, dir)
  expect([code, stderr]).toEqual([
    7,
    expect.stringMatching(/^Users and roles .*: 8 to 10, 41 and later\./s),
  ])
  expect(stderr).not.toContain('Nothing is missing')
})

test('without --salvage, a user that is only in the log is saved too', async () => {
  const addUser = { auth_user_add: { name: 'app', options: { no_password: true } } }
  const { dir, target } = await createMember([...puts(4), addUser], { stored: 3 })
  await run(['snapshot', 'save', target, '--from', dir])
  expect((await readSnapshot(target)).users).toEqual(['app'])
})

test('a password that was reset in the directory survives a replay of the whole log', async () => {
  const { dir, db, target } = await createMember([{ auth_user_add: { name: 'root' } }, ...puts(4)])
  await run(['user', 'passwd', 'root', '--data-dir', dir, '--interactive=false'], {
    stdin: 'new\n',
  })
  await salvage(target, dir)
  const [hash] = /\$2a\$.{56}/.exec(await readFile(db, 'latin1')) ?? ['no hash']
  expect((await readFile(target)).includes(hash)).toBe(true)
})

test('--wal-dir names a log outside the data directory', async () => {
  const { dir, parent, target } = await createMember(puts(40), { stored: 9 })
  await rename(`${dir}/member/wal`, `${parent}/wal`)
  const { code, stdout, stderr } = await salvage(target, dir, '--wal-dir', `${parent}/wal`)
  expect(stderr).toContain(`--wal-dir ${quote(path.join(parent, 'wal'))}`)
  expect([code, `${stdout}`]).toEqual([0, expect.stringContaining('Revision 40')])
  expect((await run(['doctor', '--from', dir, '--wal-dir', `${parent}/wal`])).code).toBe(0)
})

test('--include-uncommitted applies the end of the log, which other voters may have committed', async () => {
  const { dir, target } = await createMember(puts(9), { voters: 3, stored: 4, committed: 6 })
  const committed = await salvage(target, dir)
  expect([committed.code, `${committed.stdout}`]).toEqual([
    7,
    expect.stringContaining('Revision 7'),
  ])
  const all = await salvage(target, dir, '--include-uncommitted')
  expect([all.code, `${all.stdout}`]).toEqual([0, expect.stringContaining('Revision 9')])
})

test('a target within the source and a source without keys are refused', async () => {
  const { dir, db, parent, target } = await createMember(puts(4))
  for (const from of [dir, db]) {
    expect(lastLine(await salvage(db, from))).toContain('is the database of a member')
  }
  await writeFile(db, 'text')
  expect(lastLine(await salvage(target, db))).toContain('no etcd key could be read')
  expect(await readdir(parent)).toEqual(['data'])
})

test('a target that a link leads into the source is refused', async ({ skip }) => {
  const { dir, parent } = await createMember(puts(4))
  await symlinkOrSkip(dir, `${parent}/link`, skip)
  const result = await salvage(`${parent}/link/out.db`, dir)
  expect(lastLine(result)).toContain('which this command reads')
  expect(await readdir(parent)).toEqual(['data', 'link'])
})

test.each([
  [['--salvage'], '--salvage needs --from'],
  [['--salvage', '--from', 'dir@5'], 'cannot name a revision'],
  [['--from', 'dir', '--wal-dir', 'wal'], '--wal-dir needs --salvage'],
])('snapshot save refuses %j', async (flags, message) => {
  const result = await run(['snapshot', 'save', 'out.db', ...flags])
  expect([result.code, lastLine(result)]).toEqual([128, expect.stringContaining(message)])
})

describe('doctor --from', () => {
  async function findFailures(dir: string) {
    const walDir = `${dir}/member/wal`
    const confirmation = existsSync(walDir) ? [] : ['--wal-dir', walDir]
    const { code, stdout } = await run(['doctor', '--from', dir, '-w', 'json', ...confirmation])
    expect(code).toBe(1)
    return JSON.parse(`${stdout}`).filter(({ result }: { result: string }) => result === 'failure')
  }

  test.each([
    ['missingDatabase', {}, ({ db }: Member) => rm(db)],
    ['damagedDatabase', {}, ({ db }: Member) => zeroAround(db, '<9>')],
    [
      'damagedDatabase',
      {},
      ({ db }: Member) =>
        editFile(db, (it) => it.fill(0, it.indexOf('<9>') - 3, it.indexOf('<9>'))),
    ],
    [
      'damagedLog',
      {},
      ({ wal }: Member) => editFile(wal, (it) => it.fill('x', it.length - 2 * pageBytes)),
    ],
    ['outdatedDatabase', { stored: 5, snapshot: 10 }, () => {}],
    ['damagedLog', {}, ({ wal }: Member) => overwrite(wal, '<9>', '<0>')],
    ['damagedLog', {}, ({ dir }: Member) => rm(`${dir}/member/wal`, { recursive: true })],
    ['damagedSnapFile', { purged: 5, snapshot: 10 }, () => {}],
  ])(
    'advises the salvage of a single member with the problem %s',
    async (problem, options, damage) => {
      const member = await createMember(puts(20), options)
      await damage(member)
      const remedy = expect.stringMatching(
        / snapshot save .* --salvage\n.* snapshot restore .* --replace /s,
      )
      expect(await findFailures(member.dir)).toMatchObject([{ problem, remedy }])
    },
  )
})
