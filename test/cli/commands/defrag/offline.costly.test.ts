// Tests `defrag --data-dir` and `migrate`, which work on the database of a stopped member.
import { describe, expect, test } from 'vitest'
import { lastLine, type Run, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const etcdutl = (...args: string[]): Promise<Run> => run(args, { program: 'etcdutl' })

describe('the data directory of a member', () => {
  const invalidCases: [words: string[], code: number, message: string][] = [
    [['defrag'], 1, 'required flag(s) "data-dir" not set'],
    [
      ['defrag', '--data-dir=/nowhere'],
      1,
      'Failed to defragment etcd data[/nowhere] (stat /nowhere/member/snap/db: no such file or directory)',
    ],
    [['migrate'], 1, 'required flag(s) "data-dir", "target-version" not set'],
    [
      ['migrate', '--data-dir=x', '--target-version=3'],
      128,
      'wrong target version format, expected "X.Y", got "3"',
    ],
    [
      ['migrate', '--data-dir=x', '--target-version=3.x'],
      128,
      'failed to parse target version: strconv.ParseInt: parsing "x": invalid syntax',
    ],
    [
      ['migrate', '--data-dir=x', '--target-version=3.4'],
      128,
      'target version "3.4" not supported. Minimal "3.5"',
    ],
  ]
  test.each(invalidCases)('%j is rejected', async (args, code, message) => {
    const result = await etcdutl(...args)
    expect(result.code).toBe(code)
    expect(result.stderr).toMatch(/^Error: /)
    expect(result.stderr.split('\n', 1)[0]).toBe(`Error: ${message}`)
  })

  test('can be defragmented and migrated only while the member is stopped', async () => {
    await using server = await startEmbedded()
    const { dataDir } = server
    const tsctl = createTsctl({ server })
    await tsctl('put k v')
    const running = await run(['defrag', '--data-dir', dataDir])
    expect(running.code).toBe(1)
    expect(lastLine(running)).toMatch(/^Error: Failed to defragment .* is in use by process \d+/)
    await server.stop()

    const version = async (): Promise<string | undefined> => {
      const { stdout } = await etcdutl('snapshot', 'status', server.dbFile)
      return String(stdout).trim().split(', ')[4]
    }
    const migrateTo = (target: string, ...args: string[]) =>
      etcdutl('migrate', `--data-dir=${dataDir}`, `--target-version=${target}`, ...args)
    expect(await run(['defrag', '--data-dir', dataDir])).toMatchObject({ code: 0, dialled: [] })
    const again = await etcdutl('defrag', `--data-dir=${dataDir}`)
    expect(again.stderr).toMatch(/\tinfo\tfinished defragmenting directory\t{"path": ".*}\n$/)
    expect(await version()).toBe(undefined)
    const updated = /^[^\t]+\tinfo\tupdated storage version\t{"new-storage-version": "3.6.0"}\n$/
    expect((await migrateTo('3.6')).stderr).toMatch(updated)
    expect(await version()).toBe('3.6.0')
    const same = '\tstorage version up-to-date\t{"storage-version": "3.6"}\n'
    expect((await migrateTo('3.6')).stderr).toContain(same)
    const unknown = 'Error: cannot create migration plan: version "3.8.0" is not supported'
    expect(lastLine(await migrateTo('3.8'))).toBe(unknown)
    const forced = '\tforcefully set storage version\t{"storage-version": "3.8"}\n'
    expect((await migrateTo('3.8', '--force')).stderr).toContain(forced)
    expect(lastLine(await migrateTo('3.7'))).toBe(unknown)
    expect((await migrateTo('3.5', '--force')).code).toBe(0)
    expect(await version()).toBe(undefined)

    await server.restart()
    expect((await tsctl('get k --print-value-only')).stdout).toBe('v\n')
  })
})
