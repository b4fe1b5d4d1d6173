// Tests the exit codes of `rollback`, `copy` and `import`, and that the advice for leased keys
// says when it would delete a lock.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

let caseCount = 0

const tsctl = createTsctl({ server })

/**
 * Runs `setup`, and returns a function that runs a command. In both, `P` is a new prefix, `LEASE` a
 * flag for a lease, and `@N` the revision of the Nth write. `REVOKE` ends that lease. Standard
 * input has the key a=1.
 */
async function prepare(setup: string) {
  const prefix = `/${++caseCount}`
  const [, lease] = (await tsctl('lease grant 3600')).stdout.split(' ')
  const { revision } = JSON.parse((await tsctl('get x -w json')).stdout).header
  const expand = (line: string): string =>
    line
      .replaceAll(/\bP\b/g, prefix)
      .replace('REVOKE', `lease revoke ${lease}`)
      .replace('LEASE', `--lease=${lease}`)
      .replaceAll(/@(\d)/g, (_, count) => String(revision + Number(count)))
  for (const line of setup.split('; ')) expect((await tsctl(expand(line))).code).toBe(0)
  return (line: string) => tsctl(expand(line), { stdin: '{"a": 1}' })
}

const compacted = 'put P/a 1; del P/a; put P/b 1; compaction @3'

test.each<[setup: string, line: string, dryRun: number, applied: number]>([
  ['put P/a 1', 'import - --to-prefix P', 0, 0],
  ['put P/a 2; put P/b 2', 'import - --to-prefix P', 7, 0],
  ['put P/a 2 LEASE', 'import - --to-prefix P', 7, 7],
  ['put P/a 2', 'import - --to-prefix P --if-absent', 0, 7],
  ['put P/a 1; put P/lock 1 LEASE', 'import - --to-prefix P --prune', 0, 0],
  ['put P/x/a 1; put P/y/lock 1 LEASE', 'copy P/x P/y', 7, 0],
  ['put P/x/a 1 LEASE', 'copy P/x P/y', 7, 7],
  ['put P/x/a 1', 'copy P/typo P/y', 0, 7],
  ['put P/x/a 1', 'rollback P/typo --from @1', 0, 7],
  ['put P/x/a 1; put P/y/a 1', 'rollback P/y --from @1 --prune --yes', 7, 0],
  ['put P/a 1; put P/lock 1 LEASE', 'rollback P --from @1 --prune', 0, 0],
  ['put P/a 1; put P/a 2', 'rollback P --changes @2', 7, 0],
  ['put P/a 1; put P/a 2; put P/a 3', 'rollback P --changes @2', 0, 7],
  ['put P/a 1; put P/b 1; del P/ --prefix; put P/a 2', 'rollback P --deleted', 7, 7],
  [compacted, 'rollback P --deleted', 0, 7],
  [`${compacted}; del P/b`, 'rollback P --deleted', 7, 0],
  [`${compacted}; del P/b`, 'rollback P --deleted --since @4', 7, 0],
  [`${compacted}; del P/b`, 'rollback P --deleted --since @2', 7, 7],
])('after %s, `%s` exits with %i in a dry run, and then with %i', async (setup, line, ...codes) => {
  const command = await prepare(setup)
  const dryRun = await command(`${line} --exit-code --dry-run`)
  const applied = await command(`${line} --exit-code`)
  expect([dryRun.code, applied.code], applied.stderr).toEqual(codes)
  expect(applied.stdout).toMatch(/^(\d+ written|nothing to change)/)
})

test('`import --exit-code` exits with 7 for an input without keys', async () => {
  const importNothing = (flags: string) => tsctl(`import - --to-prefix /e${flags}`, { stdin: '{}' })
  expect((await importNothing('')).code).toBe(0)
  expect(await importNothing(' --exit-code')).toMatchObject({
    code: 7,
    stderr: expect.stringMatching(/Error: .* has no keys\n$/),
  })
})

const leasedSource = 'put P/x/a 1; put P/x/s 1 LEASE'
const leasedTarget = 'put P/x/a 1; put P/y/s 1 LEASE'
const changedTwice = 'put P/a 1; put P/b 1; put P/a 2; put P/b 2'

test.each<[setup: string, line: string, code: number, keys: string]>([
  [leasedSource, 'copy P/x P/y', 7, 'x/a=1 x/s=1 y/a=1'],
  [leasedSource, 'copy P/x P/y --dry-run', 0, 'x/a=1 x/s=1'],
  [leasedSource, 'copy P/x P/y --leases skip', 0, 'x/a=1 x/s=1 y/a=1'],
  [leasedSource, 'copy P/x P/y --leases drop', 0, 'x/a=1 x/s=1 y/a=1 y/s=1'],
  [`${leasedSource}; REVOKE`, 'copy P/x P/y --from @2', 7, 'x/a=1 y/a=1'],
  [`${leasedSource}; REVOKE`, 'copy P/x P/y --from @2 --leases keep', 7, 'x/a=1 y/a=1'],
  [leasedTarget, 'copy P/x P/y', 0, 'x/a=1 y/a=1 y/s=1'],
  [leasedTarget, 'copy P/x P/y --prune', 0, 'x/a=1 y/a=1 y/s=1'],
  [leasedTarget, 'copy P/x P/y --prune --leases skip', 0, 'x/a=1 y/a=1 y/s=1'],
  ['put P/a 2 LEASE', 'import - --to-prefix P', 7, 'a=2'],
  ['put P/a 2 LEASE', 'import - --to-prefix P --leases skip', 0, 'a=2'],
  ['put P/a 2', 'import - --to-prefix P --if-absent', 0, 'a=2'],
  [`${leasedSource}; del P/ --prefix`, 'rollback P --deleted', 7, 'x/a=1'],
  [`${leasedSource}; del P/ --prefix`, 'rollback P --deleted --leases skip', 0, 'x/a=1'],
  [`${leasedSource}; del P/ --prefix; REVOKE`, 'rollback P --deleted', 0, 'x/a=1'],
  [`${leasedSource}; del P/ --prefix; REVOKE`, 'rollback P --deleted --leases keep', 0, 'x/a=1'],
  ['put P/a 1 LEASE; put P/a 2 LEASE', 'rollback P --from @1', 0, 'a=2'],
  ['put P/a 1; put P/a 2 LEASE', 'rollback P --from @1', 7, 'a=2'],
  ['put P/a 1; put P/s 1 LEASE', 'rollback P --from @1 --prune', 0, 'a=1 s=1'],
  ['put P/s 1 LEASE', 'rollback P --changes @1', 7, 's=1'],
  [changedTwice, 'rollback P --changes @3-@4', 0, 'a=1 b=1'],
  [`${changedTwice}; put P/b 3`, 'rollback P --changes @3-@4', 7, 'a=1 b=3'],
  [`${changedTwice}; put P/b 3`, 'rollback P --changes @3-@4 --leases skip', 7, 'a=1 b=3'],
  [`${changedTwice}; put P/b 1 LEASE`, 'rollback P --changes @3-@4', 7, 'a=1 b=1'],
  ['put P/a 1 LEASE; put P/a 2 LEASE; put P/a 3 LEASE', 'rollback P --changes @2', 0, 'a=3'],
  [`${compacted}; del P/b`, 'rollback P --deleted', 0, 'b=1'],
  [`${compacted}; del P/b`, 'rollback P --deleted --since @2', 7, 'b=1'],
  [`${compacted}; del P/b`, 'rollback P --deleted --since @2 --dry-run', 7, ''],
  [`${compacted}; del P/b`, 'rollback P --deleted --since @4', 0, 'b=1'],
])('after %s, `%s` exits with %i, also when it is repeated', async (setup, line, code, keys) => {
  const command = await prepare(setup)
  for (const flags of ['--strict', '--strict=false']) {
    const result = await command(`${line} ${flags}`)
    expect(result.code, result.stderr).toBe(code)
    const { stdout } = await command('get P/ --prefix')
    expect(stdout.replaceAll(/^\/\d+\/(.*)\n(.*)\n/gm, '$1=$2 ').trim()).toBe(keys)
  }
})

test.each([
  ['copy P/x P/y --prune', true],
  ['rollback P --from @1 --prune', true],
  ['rollback P --changes @2-@3', true],
  ['copy P/x P/y', false],
  ['rollback P --changes @2', false],
])('the advice of `%s` for a leased key warns of locks: %s', async (line, warns) => {
  const lock = line.includes('--changes') ? '; put P/lock 1 LEASE' : ''
  const command = await prepare(`put P/x/a 1 LEASE; put P/x/a 2 LEASE${lock}`)
  const { stderr } = await command(`${line} --dry-run`)
  expect(stderr).toContain('--leases keep')
  expect(stderr.includes('even a live lock')).toBe(warns)
})
