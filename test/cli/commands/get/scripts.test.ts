// These tests cover the flags of `get` that exist for scripts: --exit-code and --raw.
import { beforeAll, describe, expect, test } from 'vitest'
import { formatNames } from '../../../../src/cli/output/format-traits.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const binary = Buffer.from([...Array.from({ length: 256 }, (_, byte) => byte), 0x0a, 0x0a])

const server = suiteServer({ storage: 'disk' })
const folder = suiteDir()

const tsctl = createTsctl({ server, placeholders: { FOLDER: folder } })

beforeAll(async () => {
  await tsctl('put a/binary', { stdin: binary }) // revision 2
  await run(['put', 'a/empty', '', '--endpoints', server.endpoint], { connection: 'real' })
  await tsctl('snapshot save FOLDER/saved.db')
  await tsctl('put a/later 1') // revision 4
})

describe('get --exit-code', () => {
  test.each([
    ['a/binary', 0],
    ['a/empty --print-value-only', 0],
    ['none', 7],
    ['a/ --prefix --keys-only --limit 1', 0],
    ['b/ --prefix', 7],
    ['b --from-key', 7],
    ['a/ --prefix --stream', 0],
    ['b/ --prefix --stream -w json', 7],
    ['a/later --rev 3', 7],
    ['a/ --prefix --min-mod-rev 4 --limit 1', 0],
    ['a/ --prefix --min-mod-rev 5', 7],
    ['a/ --prefix --max-create-rev 1 -w json', 7],
    ...['', ' --stream', ' --from 3', ' --from FOLDER/saved.db', ' --snapshot FOLDER/saved.db']
      .map((source) => ` --prefix --count-only -w fields${source}`)
      .flatMap((flags): [string, number][] => [
        [`a/${flags}`, 0],
        [`b/${flags}`, 7],
      ]),
    ['a/later --from 3', 7],
    ['a/later --from FOLDER/saved.db', 7],
    ['a/empty --from FOLDER/saved.db', 0],
    ['a/ --prefix --min-mod-rev 4 --snapshot FOLDER/saved.db', 7],
    ...formatNames.flatMap((format): [string, number][] => [
      [`a/later -w ${format}`, 0],
      [`none -w ${format}`, 7],
    ]),
  ])('`get %s` exits with %i and prints the same', async (args, code) => {
    const { stdout, stderr } = await tsctl(`get ${args}`)
    expect(await tsctl(`get ${args} --exit-code`)).toMatchObject({ code, stdout, stderr })
  })

  test('refuses a count with a revision filter, which the count ignores', async () => {
    const result = await tsctl('get a/ --prefix --count-only -w fields --min-mod-rev 9')
    expect(result).toMatchObject({ code: 128, dialled: [] })
  })

  test('keeps the exit code of a failure', async () => {
    expect((await tsctl('get none --rev 900 --exit-code')).code).toBe(1)
  })
})

describe('get --raw', () => {
  test.each([
    '',
    ' --rev 2',
    ' --stream',
    ' -w simple --print-value-only',
    ' --from 2',
    ' --from FOLDER/saved.db',
    ' --snapshot FOLDER/saved.db',
  ])('prints the exact bytes with `%s`', async (flags) => {
    expect(await tsctl(`get a/binary --raw${flags}`)).toMatchObject({
      code: 0,
      stdoutBytes: binary,
    })
  })

  test.each(formatNames)('ignores ETCDCTL_WRITE_OUT=%s and ETCDCTL_HEX', async (format) => {
    const env = { ETCDCTL_WRITE_OUT: format, ETCDCTL_HEX: 'true', ETCDCTL_COLUMNS: 'key' }
    const result = await tsctl('get a/binary --raw --stream', { env })
    expect(result).toMatchObject({ code: 0, stdoutBytes: binary, stderr: '' })
  })

  test('distinguishes an empty value from a missing key', async () => {
    expect(await tsctl('get a/empty --raw')).toMatchObject({ code: 0, shown: '' })
    const stderr = 'Error: there is no key "none"\n'
    expect(await tsctl('get none --raw')).toMatchObject({ code: 7, stderr, shown: stderr })
    expect(await tsctl('get none --raw --exit-code')).toMatchObject({ code: 7, shown: '' })
  })

  test.each([
    ['z', 'a range'],
    ['--prefix', '--prefix'],
    ['--from-key', '--from-key'],
    ['--keys-only', '--keys-only'],
    ['--count-only', '--count-only'],
    ['--decode', '--decode'],
    ['--hex', '--hex'],
    ['--columns key', '--columns'],
    ['-w json', 'supports -w simple'],
  ])('refuses %s before it connects', async (args, text) => {
    const { code, stderr, dialled } = await tsctl(`get a ${args} --raw`)
    expect(code).not.toBe(0)
    expect(stderr).toContain(text)
    expect(dialled).toEqual([])
  })
})

test.each(['--raw', '--exit-code'])('a transaction refuses `get %s`', async (flag) => {
  const { code, stderr } = await tsctl('txn', { stdin: `\nget a ${flag}\n\n\n` })
  expect(code).toBe(3)
  expect(stderr).toContain(`unknown flag: ${flag}`)
})
