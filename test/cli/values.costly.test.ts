// These tests take realistic values through every command that shows a value or its change.
import { beforeAll, describe, expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import { textWidth } from '../../src/cli/output/text/text-width.js'
import { run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { isScheduledTier } from '../support/runner/repetitions.js'
import { needsLinux } from '../support/runner/skipping.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { realisticValues } from '../support/values/realistic-values.js'

const server = suiteServer()

const tsctl = createTsctl({ server, env: { PAGER: 'cat', NO_COLOR: '1' } })

/** Stores the versions of a key, and returns the revision of the first. */
async function putVersions(key: string, ...versions: (string | Buffer)[]): Promise<number> {
  const revisions = []
  for (const stdin of versions) revisions.push(await tsctl.ok(`put ${key} -w jsonl`, { stdin }))
  return JSON.parse(revisions[0]).revision
}

const terminal = { terminal: { columns: 80 } }
const withoutSpace = (text: string): string => text.replace(/\s/g, '')

/** Joins the lines of each column, because a terminal wraps cells. */
function joinColumns(table: string): string {
  const rows = table.split('\n').map((line) => line.split('|').map((cell) => cell.trim()))
  const count = Math.max(...rows.map(({ length }) => length))
  return Array.from({ length: count }, (_, at) => rows.map((row) => row[at]).join('')).join('\n')
}

const values = realisticValues.filter(
  ({ isLarge, name }) => isScheduledTier || !isLarge || name === 'large-line',
)

describe.each(values)('$name', ({ name, kind, before, after, changed, isLarge }) => {
  const key = `/${name}`
  let watch: string
  let diff: string
  let rollback: string
  beforeAll(async () => {
    const revision = await putVersions(key, before, after)
    watch = `watch ${key} --rev ${revision + 1} --count 1`
    diff = `diff ${key} --from ${revision}`
    rollback = `rollback ${key} --from ${revision} --dry-run --diff`
  })

  test('is shown as it is', async () => {
    const decoded = await tsctl.ok(`get ${key} --decode --print-value-only`)
    if (kind === 'binary') expect(decoded).toMatch(/^00000000 /)
    else expect(withoutSpace(decoded)).toBe(withoutSpace(after.toString()))
    expect(await tsctl.ok(`find ${key} --decode`)).toBe(`${key}\n${decoded}`)
    expect(await tsctl.ok(`${watch} --decode`)).toBe(`PUT\n${key}\n${decoded}`)
    expect(await tsctl.ok(`get ${key} --decode --print-value-only`, terminal)).toBe(decoded)
    expect(withoutSpace(await tsctl.ok(`history ${key} --decode`))).toContain(withoutSpace(decoded))
    if (kind !== 'text' || isLarge || after.includes('\n')) return
    for (const format of ['table', 'markdown']) {
      expect(await tsctl.ok(`get ${key} -w ${format}`)).toContain(after.toString())
    }
  })

  test('is complete in the formats for programs', async () => {
    const texts = { before: before.toString(), after: after.toString() }
    expect(JSON.parse(await tsctl.ok(`${diff} -w jsonl`))).toMatchObject(texts)
    expect(parseYaml(await tsctl.ok(`${diff} -w yaml`))).toMatchObject([texts])
    if (kind === 'binary') return
    const csv = await tsctl.ok(`${diff} -w csv --decode`)
    expect(withoutSpace(csv)).toContain(withoutSpace(texts.after.replaceAll('"', '""')))
    if (kind !== 'json') return
    expect(await tsctl.ok(`${diff} -w jsonl --decode`)).toContain(withoutSpace(texts.after))
    const [row] = parseYaml(await tsctl.ok(`${diff} -w yaml --decode`))
    expect(row.after).toEqual(JSON.parse(texts.after))
  })

  test('has its change in every report', async () => {
    const hex = changed.map((text) => Buffer.from(text).toString('hex').replace(/../g, ' $&'))
    for (const line of [diff, `${diff} --decode`, rollback, `${watch} --diff`]) {
      const report = await tsctl.ok(line)
      for (const text of kind === 'binary' ? hex : changed) expect(report, line).toContain(text)
      expect(report.length, line).toBeLessThan(2000)
    }
    const reports = [diff, `${diff} --decode`, rollback, `${watch} --prev-kv`]
    for (const line of reports.flatMap((start) => [`${start} -w table`, `${start} -w markdown`])) {
      const [piped, fitted] = [await tsctl.ok(line), await tsctl.ok(line, terminal)]
      for (const text of changed) {
        expect(piped, line).toContain(text)
        expect(joinColumns(fitted), line).toContain(text)
      }
      if (line.endsWith('markdown')) continue
      expect(Math.max(...fitted.split('\n').map(textWidth)), line).toBeLessThanOrEqual(80)
    }
  })

  test('has its new text in the history', async () => {
    for (const line of ['', ' -w table', ' -w markdown'].map((flag) => `history ${key}${flag}`)) {
      expect(await tsctl.ok(line), line).toContain(changed[1])
      expect(joinColumns(await tsctl.ok(line, terminal)), line).toContain(changed[1])
    }
  })

  test('can be edited unless it is binary', needsLinux, async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, EDITOR: 'true' }
    const { shown } = await run(['edit', key, '--decode'], { env, connection: 'real' })
    expect(shown).toMatch(kind === 'binary' ? /is not text/ : /^nothing to change/)
  })
})

test.each(['', ' --decode'])('`watch --diff%s` prints what history does', async (flag) => {
  const prefix = `/watched${flag.length}/`
  const revision = await putVersions(`${prefix}a`, '{"n":1.0}', '{"n":1.00}', 'text\n')
  await tsctl.ok(`del ${prefix}a`)
  const watch = `watch --rev ${revision} --count 4 --diff${flag}`
  for (const options of [{}, terminal]) {
    const ofPrefix = await tsctl.ok(`history ${prefix} --diff${flag}`, options)
    expect(await tsctl.ok(`${watch} ${prefix} --prefix`, options)).toBe(ofPrefix)
    const ofKey = await tsctl.ok(`history ${prefix}a --diff${flag}`, options)
    expect(await tsctl.ok(`${watch} ${prefix}a`, options)).toBe(ofKey)
  }
  const rows = await tsctl.ok(`history ${prefix} --diff${flag} -w jsonl`)
  expect(await tsctl.ok(`${watch} ${prefix} --prefix -w jsonl`)).toBe(rows)
})

test('`history` escapes a short value that looks like the previous one', async () => {
  await putVersions('/price', '10 EUR', '10\u00a0EUR')
  for (const flag of ['', ' -w table', ' -w markdown'])
    expect(await tsctl.ok(`history /price${flag}`)).toContain('10\\u00a0EUR')
})

test('a report in Markdown says that nothing changes', async () => {
  const revision = await putVersions('/same', 'a')
  for (const line of [
    `diff /same --from ${revision}`,
    `rollback /same --from ${revision} --dry-run`,
  ])
    expect(await tsctl.ok(`${line} -w markdown`)).toBe('Nothing changes.\n\n')
})

test('escapes control characters and overrides of text on a terminal', async () => {
  await putVersions('/motd', 'a', '\x1b[31mred \u202egnp.exe')
  for (const line of ['get /motd --decode', 'get /motd -w table', 'history /motd --diff'])
    expect(await tsctl.ok(line, terminal)).toContain('\\x1b[31mred \\u202egnp.exe')
})

test('`find --decode` finds a character that JSON has escaped', async () => {
  await putVersions('/escaped', '{"url":"a\\u0026b"}')
  expect(await tsctl.ok('find /escaped --decode --value a&b')).toContain('"url": "a\\u0026b"')
})
