// Tests the hint and the warning for a restore of a `member/snap/db` that lags behind its WAL.
import { execFile } from 'node:child_process'
import { cp, mkdir, readFile, rename, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, expect, test } from 'vitest'
import { lastLine, type RunOptions, run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { programCommand } from '../../../support/programs/program.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { recordedFile } from '../../../support/storage/snapshot-files.js'

const root = suiteDir()
let data: string
let database: string
let restoreCount = 0

beforeAll(async () => {
  data = path.join(root, 'my data')
  database = path.join(data, 'member/snap/db')
  for (const key of ['/first', '/last']) {
    await using server = await startEmbedded({ dataDir: data })
    await run(['--endpoints', server.endpoint, 'put', key, '1'], { connection: 'real' })
    await server.stop()
    if (key === '/first') await cp(database, `${root}/old.db`)
  }
  await cp(`${root}/old.db`, database)
})

async function restore(file: string, flags: string[] = [], options: RunOptions = {}) {
  const dataDir = path.join(root, `new-${restoreCount++}`)
  const result = await run(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags], options)
  return { ...result, dataDir }
}

const keysOf = async (dataDir: string) => `${(await run(['find', '--from', dataDir])).stdout}`

/** Runs a line in a shell in which `tsctl` is the built program. Returns its standard error. */
async function runInShell(line: string, cwd: string): Promise<string> {
  const script = `tsctl() { ${programCommand()} "$@"; }; ${line}; :`
  return (await promisify(execFile)('sh', ['-c', script], { cwd })).stderr
}

const warning = 'may lack the last writes'

test.each([
  ['hint', 'my data/member/snap', 'db', 'complete.db'],
  ['warning', '.', "'my data/member/snap/db' --skip-hash-check", 'complete-2.db'],
])('the command of the %s saves all keys, and replaces no file', async (name, dir, args, saved) => {
  const cwd = path.join(root, dir)
  if (name === 'warning') await writeFile(`${root}/complete.db`, 'mine')
  const stderr = await runInShell(
    `tsctl snapshot restore ${args} --data-dir '${root}/${name}'`,
    cwd,
  )
  expect(await runInShell(/tsctl snapshot save .*/.exec(stderr)?.[0] ?? '', cwd)).toBe('')
  expect(await keysOf((await restore(path.join(root, saved))).dataDir)).toBe('/first\n/last\n')
  if (name === 'warning') expect(await readFile(`${root}/complete.db`, 'utf8')).toBe('mine')
})

test('--skip-hash-check warns and succeeds, also with --strict=all and through a link', async () => {
  await symlink(database, `${root}/link`)
  for (const file of [database, `${root}/link`]) {
    const { code, stderr, dataDir } = await restore(file, ['--skip-hash-check', '--strict=all'])
    expect([code, stderr]).toEqual([0, expect.stringMatching(/may lack.* --from '.*my data'\n$/)])
    expect(await keysOf(dataDir)).toBe('/first\n')
  }
})

test.each(['etcdctl', 'etcdutl'] as const)('%s keeps its output and its error', async (program) => {
  const refused = await restore(database, [], { program })
  const error = 'Error: snapshot missing hash but --skip-hash-check=false'
  expect([refused.code, `${refused.stdout}`, lastLine(refused)]).toEqual([1, '', error])
  const restored = await restore(database, ['--skip-hash-check'], { program })
  expect([restored.code, `${restored.stdout}`]).toEqual([0, ''])
  expect(restored.stderr).toContain(warning)
  if (program === 'etcdutl') expect(lastLine(restored)).toContain('restored snapshot')
})

test('a copy without a WAL, and a snapshot in the place of a database, get no warning', async () => {
  const copy = `${root}/copy/member/snap/db`
  await cp(database, copy)
  await mkdir(`${root}/copy/member/wal`)
  expect((await restore(copy)).stderr).toContain('use --skip-hash-check to accept it')
  expect(await restore(copy, ['--skip-hash-check'])).toMatchObject({ code: 0, stderr: '' })
  await cp(`${data}/member/wal`, `${root}/copy/member/wal`, { recursive: true })
  await cp(recordedFile, copy)
  expect(await restore(copy, ['--skip-hash-check'])).toMatchObject({ code: 0, stderr: '' })
})

test('no command is printed if --from could not read the WAL afterwards', async () => {
  await cp(`${data}/member`, `${root}/renamed`, { recursive: true })
  await cp(data, `${root}/own`, { recursive: true })
  const inPlace = ['--skip-hash-check', '--replace', '--data-dir', `${root}/own`]
  for (const { code, stderr } of [
    await restore(`${root}/renamed/snap/db`, ['--skip-hash-check']),
    await run(['snapshot', 'restore', `${root}/own/member/snap/db`, ...inPlace]),
  ]) {
    expect([code, stderr]).toEqual([0, expect.stringContaining(warning)])
    expect(stderr).not.toContain('tsctl snapshot save')
  }
})

test.each([
  ['a copy of its database', '../copy.db', ''],
  ['its database and --wal-dir', 'member/snap/db', '--wal-dir ../wal'],
])('replacing a member with %s gets a command, or a warning', async (name, file, flags) => {
  const cwd = path.join(root, name, 'data')
  await cp(data, cwd, { recursive: true })
  await cp(database, `${cwd}/../copy.db`)
  if (flags) await rename(`${cwd}/member/wal`, `${cwd}/../wal`)
  const line = `tsctl snapshot restore ${file} --data-dir . --replace ${flags}`
  await runInShell(/tsctl snapshot save .*/.exec(await runInShell(line, cwd))?.[0] ?? '', cwd)
  expect(await keysOf((await restore(`${cwd}/../complete.db`)).dataDir)).toBe('/first\n/last\n')
  expect(await runInShell(`${line} --skip-hash-check`, cwd)).toContain(warning)
})

test('a renamed database beside a WAL gets the warning', async () => {
  await cp(database, `${database}.bak`)
  expect((await restore(`${database}.bak`, ['--skip-hash-check'])).stderr).toContain(warning)
})
