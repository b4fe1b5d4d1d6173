// These tests run every command that etcdctl lacks with the --write-out formats, and the scheduled
// tier tries every pair. Each format must be printed or refused, unless the command is listed as an
// exception. test/conformance and test/cli/output check the formats of etcdctl's commands.
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import { type FormatName, formatNames } from '../../../src/cli/output/format-traits.js'
import { startSyntheticBackup } from '../../support/backups/synthetic-backup.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import {
  expectLineForEach,
  listCommandNames,
  listOwnCommandNames,
} from '../../support/command-names.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const rows = formatNames.filter((name) => name !== 'fields' && name !== 'protobuf')

/** The command lines that print data, with their formats. DIR is a temporary folder. */
const printingLines: readonly (readonly [line: string, formats: readonly FormatName[]])[] = [
  ['ls /app', rows],
  ['find /app', rows],
  ['du /app', rows],
  ['history /app/a', rows],
  ['diff /app --from 2', rows],
  ['status --timeout 60s', rows],
  ['top --from DIR/backup', rows],
  ['doctor --from DIR/backup', rows],
  ['backup status DIR/backup', rows],
  ['backup status DIR/backup --ranges', rows],
  ['backup verify DIR/backup', rows],
  ['mirror status --to URL', rows],
  ['mirror reset /app /new --to URL --dry-run', rows],
  ['context list', rows],
  ['context show dev', rows],
  ['auth export', rows],
  ['auth import DIR/access.yaml --dry-run', rows],
  ['auth can-i read /app/a', rows],
  ['auth who-can read /app/a', rows],
  ['del /app --prefix --dry-run', rows],
  ['copy /app /new --dry-run', rows],
  ['import DIR/keys.json --dry-run', rows],
  ['rollback /app --from 2 --dry-run', rows],
  ['export /app', ['simple', 'json', 'jsonl', 'yaml']],
  ['export /app --nested', ['simple', 'yaml']],
]

/** The command lines that print nothing or a summary, which is the same in every format. */
const summaryLines = [
  'wait /app/a',
  'copy /app/a /same',
  'import DIR/same.json',
  'rollback /app/a --from 3',
  'backup prune DIR/backup --keep-for 14d',
  'context set dev --user bob',
  'context use --none',
  'export /app --format env',
]

/** The commands without data that need a terminal or a child, or cannot be repeated. */
const commandsWithoutData = [
  ...['edit', 'env', 'browse', 'ui', 'backup follow', 'context remove', 'context import'],
  ...['mirror follow', 'mirror promote', 'auth token', 'member replace'],
  ...['server', 'run'], // These reject all global flags.
]

const server = suiteServer()
const folder = suiteDir()

const tsctl = createTsctl(() => ({
  server,
  env: { XDG_CONFIG_HOME: folder },
  placeholders: { URL: `http://${server.endpoint}`, DIR: folder },
}))

beforeAll(async () => {
  mkdirSync(path.join(folder, 'backup'))
  await tsctl('put /app/a 1')
  const backup = await startSyntheticBackup(path.join(folder, 'backup'), server.endpoint)
  await tsctl('put /app/a 2')
  await tsctl('put /same 2')
  await backup.follow((revision) => Date.now() - 60_000 + revision * 2000)
  await tsctl('mirror reset /app /mirrored --to URL')
  await tsctl('role add app')
  await tsctl('role grant-permission app read /app/a')
  await tsctl('context set dev --endpoints 127.0.0.1:1')
  writeFileSync(path.join(folder, 'keys.json'), '{"/app/b":"1"}')
  writeFileSync(path.join(folder, 'same.json'), '{"/app/a":"2"}')
  writeFileSync(path.join(folder, 'access.yaml'), 'roles:\n  reader: []\n')
})

test('every command that etcdctl lacks is tested below or listed as an exception', async () => {
  expectLineForEach(await listOwnCommandNames(), {
    lines: [...printingLines.map(([line]) => line), ...summaryLines, ...commandsWithoutData],
    remedy:
      'add a line to `printingLines` or `summaryLines` in ' +
      'test/cli/commands/write-out.costly.test.ts',
  })
  expect(await listCommandNames()).toEqual(expect.arrayContaining(commandsWithoutData))
})

const isStructure = (value: unknown): boolean => typeof value === 'object' && value !== null

/** Recognizes the output of each format. `simple` is whatever the command prints without -w. */
const recognizers: Partial<Record<FormatName, (text: string) => boolean>> = {
  simple: (text) => text !== '',
  json: (text) => isStructure(JSON.parse(text)),
  jsonl: (text) => text.split(/\n(?=.)/).every((line) => line[0] === '{' && JSON.parse(line)),
  yaml: (text) => /^(#|(- )?"?\w+"?:)/.test(text) && isStructure(parseYaml(text)),
  csv: (text) => /^\w+(,\w+)*\n[",\dtf]/.test(text),
  table: (text) => /^\+-[-+]+\n\| /m.test(text),
  markdown: (text) => /^\| .* \|\n\| :?---/m.test(text),
}

/** Returns the formats for the line at `position`. Any three adjacent lines cover all formats. */
const selectFormats = (position: number): readonly FormatName[] =>
  repetitions({
    always: formatNames.filter((_, index) => index % 3 === position % 3),
    all: [...formatNames],
  })

test.each(printingLines)('`%s` prints or refuses each format', async (line, formats) => {
  const position = printingLines.findIndex(([other]) => other === line)
  for (const format of selectFormats(position)) {
    const { code, stdout, stderr, dialled } = await tsctl(`${line} -w ${format}`)
    if (!formats.includes(format)) {
      expect({ format, code, stdout, dialled }).toEqual({
        format,
        code: 4,
        stdout: '',
        dialled: [],
      })
      expect(stderr).toContain(`supports -w ${formats.toSorted().join(', ')}\n`)
      continue
    }
    // An export is streamed, so its JSON has one document on each line.
    const expected = line.startsWith('export') && format === 'json' ? 'jsonl' : format
    expect([format, code], stderr).toEqual([format, 0])
    expect(recognizers[expected]?.(stdout), `-w ${format} printed:\n${stdout}`).toBe(true)
  }
})

test.each(summaryLines)('`%s` accepts and ignores each format', async (line) => {
  const { stdout } = await tsctl(line)
  for (const format of selectFormats(summaryLines.indexOf(line)))
    expect(await tsctl(`${line} -w ${format}`), format).toMatchObject({ code: 0, stdout })
})

test.each(['export /app', 'backup verify DIR/backup'])(
  'ETCDCTL_WRITE_OUT does not change `%s`',
  async (line) => {
    const { stdout } = await tsctl(line)
    for (const format of ['yaml', 'table', 'protobuf'])
      expect(await tsctl(line, { env: { ETCDCTL_WRITE_OUT: format } })).toMatchObject({
        code: 0,
        stdout,
      })
  },
)

test.each([
  'export --manifest -w json',
  'export --manifest --list-left-out -w yaml',
  'export -w xml',
  'export --columns key',
  'backup verify DIR/backup --columns nothing',
  'backup prune DIR/backup --keep-for 14d --dry-run -w fields',
])('`%s` is refused before it reads anything', async (line) => {
  expect(await tsctl(line)).toMatchObject({ code: 4, stdout: '', dialled: [] })
})

test('`backup verify` and `backup prune --dry-run` print their results as data', async () => {
  expect(JSON.parse((await tsctl('backup verify DIR/backup -w json')).stdout)).toEqual([
    { intact: true, snapshots: 1, rebuiltSnapshots: 0, problems: [] },
  ])
  const { stdout } = await tsctl('backup prune DIR/backup --keep-for 14d --dry-run -w json')
  expect(JSON.parse(stdout)).toEqual([])
})
