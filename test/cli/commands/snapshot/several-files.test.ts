// Tests `snapshot status` and `snapshot verify` with several files, and their column `file`.
import { beforeAll, describe, expect, test } from 'vitest'
import { lastLine, run } from '../../../support/cli/run.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const files = new FakeFiles({ random: seededRandom(1) })
const snapshot = (line: string) => run(['snapshot', ...line.split(' ')], { files })
const outputOf = async (line: string) => String((await snapshot(line)).stdout)

const rotated = 'etcd-ab-20200101T000000Z-r2'

beforeAll(async () => {
  const a = await snapshotOf(database([record(2, 'k', 'v')]))
  const b = await snapshotOf(database([record(3, 'k', 'v')]))
  const digest = Buffer.from(a).fill(0, a.length - 32)
  const contents = {
    a,
    b,
    [rotated]: a,
    digest,
    cut: a.subarray(0, 5000),
    short: a.subarray(0, -10),
  }
  for (const [name, content] of Object.entries(contents)) {
    await using handle = await files.open(`/${name}.db`, 'create')
    await handle.write([content], 0)
  }
})

describe.each(['status', 'verify'])('%s', (command) => {
  const formats = ['simple', 'table', 'json', 'fields', 'jsonl', 'yaml', 'csv', 'markdown']

  test.each(formats)('lists the intact files among damaged ones as %s', async (format) => {
    const result = await snapshot(`${command} /cut.db /a.db /no.db /digest.db /b.db -w ${format}`)
    expect(result.code).toBe(1)
    expect(String(result.stdout)).toMatch(/\/a\.db.*\/b\.db/s)
    expect(result.stderr).toMatch(/\/cut\.db.*\/no\.db.*\/digest\.db/s)
    expect(lastLine(result)).toBe('Error: damaged or unreadable: 3 of 5 files')
    expect(await outputOf(`${command} /a.db -w ${format}`)).not.toContain('a.db')
  })

  test('fails if only a part of the digest is left', async () => {
    expect((await snapshot(`${command} /short.db`)).code).toBe(1)
  })

  test('skips the marker of a listed snapshot', async () => {
    const result = await snapshot(`${command} /${rotated}.db /${rotated}.db.keep /b.db`)
    expect(result).toMatchObject({ code: 0, stderr: '' })
    expect((await snapshot(`${command} /a.db /a.db.keep`)).code).toBe(1)
  })

  test('names the file that remains, and a single one on request', async () => {
    expect(await outputOf(`${command} /a.db /no.db`)).toMatch(/^\/a\.db/)
    expect(await outputOf(`${command} /a.db --columns file`)).toBe('/a.db\n')
  })

  test('prints the JSON of one file for each', async () => {
    const result = await snapshot(`${command} /a.db /b.db -w json`)
    expect(result).toMatchObject({ code: 0, stderr: '' })
    const single = JSON.parse(await outputOf(`${command} /b.db -w json`))
    const [, second = ''] = String(result.stdout).split('\n')
    expect(JSON.parse(second)).toEqual({ file: '/b.db', ...single })
  })
})

test('selects and counts across the files', async () => {
  expect(await outputOf('status /a.db /b.db --where revision=3')).toMatch(/^\/b\.db, \w+, 3, .*\n$/)
  expect(await outputOf('verify /a.db /b.db --count-only')).toBe('2\n')
})

test.each(['etcdctl', 'etcdutl'] as const)('%s takes one file', async (program) => {
  for (const command of ['status', 'verify']) {
    const result = await run(['snapshot', command, '/a.db', '/b.db'], { files, program })
    expect(result.code).toBe(128)
    expect(lastLine(result)).toBe(`Error: snapshot ${command} requires exactly one argument`)
  }
})
