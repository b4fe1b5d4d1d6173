// Takes every command with rows through all of its columns, in every format with columns. A command
// that declares rows fails the first test until it is listed here.
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse as parseYaml } from 'yaml'
import { defaultFlagValues } from '../../../../src/cli/command-line/arguments/declaration.js'
import { parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import { loadDeclaredColumns } from '../../../../src/cli/command-line/flags/row-flags.js'
import { resolveCommand } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { columnTitle } from '../../../../src/cli/output/columns/column.js'
import { resultColumns } from '../../../../src/cli/output/columns/result-columns.js'
import { validNames } from '../../../../src/cli/output/selection/select-rows.js'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { expectLineForEach, listCommandNames } from '../../../support/command-names.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { loadFormat } from '../planned.js'
import { samples } from '../samples.js'

/** Each of these reads prints at least one row. DIR is a temporary folder. */
const reads = [
  ...['get /app/ --prefix', 'get /app/ --prefix --count-only', 'find /app', 'find /gone --deleted'],
  ...['ls /app -l', 'du /app --from DIR/now.db', 'diff /app --from 2', 'status --timeout 60s'],
  'watch /app/ --prefix --rev 2 --count 2 --prev-kv --time',
  'history /app/ --diff --who --from DIR/backup',
  ...['member list', 'endpoint health', 'endpoint status', 'endpoint hashkv'],
  ...['lease list', 'lease timetolive LEASE', 'role list', 'role get app', 'user list'],
  ...['user get ann', 'user get ann --detail', 'auth export', 'auth can-i read /app/a'],
  ...['auth who-can read /app/a', 'context list', 'context show dev'],
  ...['snapshot status DIR/now.db', 'snapshot hashkv DIR/now.db', 'snapshot verify DIR/now.db'],
  ...['backup status DIR/backup', 'backup status DIR/backup --ranges', 'backup verify DIR/backup'],
  ...['top --from DIR/backup', 'doctor --from DIR/backup', 'mirror status --to URL'],
]

/** These apply --columns in every format too, but have no --where. */
const previews = [
  ...['del /app --prefix --dry-run', 'copy /app /new --dry-run --diff'],
  ...['import DIR/keys.json --dry-run', 'rollback /app --from 2 --dry-run'],
  ...['mirror reset /app /new --to URL --dry-run', 'auth import DIR/access.yaml --dry-run'],
]

/** These run in this order, and apply --columns only in the simple format. */
const writes = [
  ...['put /w 1 --prev-kv', 'txn --then get\\ /w', 'del /w --prev-kv', 'lease grant 600'],
  ...['lease keep-alive --once LEASE', 'role add r', 'role grant-permission r read a b'],
  ...['user add u:p', 'user passwd u --interactive=false', 'user grant-role u r'],
  ...['user revoke-role u r', 'role revoke-permission r a b', 'role delete r', 'user delete u'],
  ...['move-leader default', 'member update default --peer-urls http://127.0.0.1:7'],
  ...['member add l --learner --peer-urls http://127.0.0.1:8', 'member remove http://127.0.0.1:8'],
  ...['auth status', 'lease revoke LEASE'],
]

/** These need a state that one member lacks, or run until they are stopped. */
const sampledKinds = {
  'alarm list': 'alarm',
  'alarm disarm': 'alarm',
  'member promote l': 'memberPromote',
  'member replace l': 'memberAdd',
  'downgrade validate 3.6': 'downgrade',
  'downgrade enable 3.6': 'downgrade',
  'downgrade cancel': 'downgrade',
  'lock l': 'get',
  'elect e p': 'get',
} as const

/** `wait` only compares columns, and a young backup has no file to prune. */
const withoutRows = ['wait k', 'backup prune DIR/backup --keep-for 1d --dry-run']

let server: EmbeddedServer
let lease = ''
const folder = suiteDir()

const argsOf = (line: string): string[] =>
  line
    .split(/(?<!\\) /)
    .map((arg) =>
      arg
        .replace('\\ ', ' ')
        .replace('URL', `http://${server.endpoint}`)
        .replace('LEASE', lease)
        .replace('DIR', folder),
    )

async function runSample(line: string, ...flags: string[]) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, XDG_CONFIG_HOME: folder }
  const result = await run([...argsOf(line), ...flags], { connection: 'real', env, stdin: 'p\n' })
  return { ...result, text: `${result.stdout}` }
}

async function outputOf(line: string, ...flags: string[]): Promise<string> {
  const { code, text, stderr } = await runSample(line, ...flags)
  expect(code, `${line} ${flags.join(' ')}: ${stderr}`).toBe(0)
  return text
}

beforeAll(async () => {
  // The server needs a peer port, and therefore a disk, so that a member can be added.
  const config = { listenPeerUrls: ['http://127.0.0.1:0'], unsafeNoFsync: true }
  server = await startEmbedded({ config })
  mkdirSync(path.join(folder, 'backup'))
  await outputOf('put /app/a 1')
  const backup = await startSyntheticBackup(path.join(folder, 'backup'), server.endpoint)
  lease = (await outputOf('lease grant 6000 --columns id')).trim()
  for (const line of ['put /app/a 2', 'put /app/b 3 --lease LEASE', 'put /gone 4', 'del /gone']) {
    await outputOf(line)
  }
  await backup.follow((revision) => Date.now() - 60_000 + revision * 2000)
  for (const line of [
    ...['mirror reset /app /mirrored --to URL', 'role add app', 'user add ann:secret'],
    ...['role grant-permission app read /app/a', 'user grant-role ann app'],
    ...['context set dev --endpoints 127.0.0.1:1', 'snapshot save DIR/now.db'],
  ]) {
    await outputOf(line)
  }
  writeFileSync(path.join(folder, 'keys.json'), '{"/app/c":"1"}')
  writeFileSync(path.join(folder, 'access.yaml'), 'roles:\n  reader: []\n')
})
afterAll(() => server[Symbol.asyncDispose]())

async function declarationOf(args: readonly string[]) {
  const { node, remainingArgs, flags, declaredFlags } = await resolveCommand(args, registry)
  const values = {
    ...defaultFlagValues(declaredFlags),
    ...parseCommandLine(remainingArgs, flags).values,
  }
  return node?.kind === 'command' ? node.loadRows(values) : undefined
}

/** Returns the columns in reverse, so that a format must follow the order of --columns. */
async function columnsOf(line: string) {
  const rows = await declarationOf(argsOf(line))
  if (rows === undefined) throw new Error(`${line} declares no rows`)
  return (await loadDeclaredColumns(rows)).printable.toReversed()
}

const allLines = [...reads, ...previews, ...writes, ...Object.keys(sampledKinds), ...withoutRows]

test('every command that declares rows is listed', async () => {
  const withRows: string[] = []
  for (const name of await listCommandNames())
    if (await declarationOf(name.split(' '))) withRows.push(name)
  expectLineForEach(withRows, {
    lines: allLines,
    remedy:
      'add a line to `reads`, `previews` or `writes` in ' +
      'test/cli/output/selection/commands.costly.test.ts',
  })
})

/** Returns the fields that a command's help lists for --columns, by the flags that it names. */
async function fieldsInHelp(command: string): Promise<Map<string, string[]>> {
  const help = await outputOf(`${command} --help`)
  const [, section = ''] = /^Fields for --columns.*\n((?: .*\n)+)/m.exec(help) ?? []
  const entries = section.split(/^ +with /m).flatMap((text) => {
    const [names = '', flags = ''] = text.split(/(?:, also)?:/).reverse()
    const fields = names.match(/[\w.]+/g)
    return fields === null ? [] : flags.split(' or ').map((it) => [it, [...fields]] as const)
  })
  return new Map(entries.map(([flags, fields]) => [flags, [...fields]]))
}

test.each(allLines)('the help of `%s` omits no field that any flags offer', async (line) => {
  const { path, node, declaredFlags } = await resolveCommand(argsOf(line), registry)
  const offered = new Set<string>()
  for (const first of [undefined, ...declaredFlags]) {
    for (const second of [undefined, ...declaredFlags]) {
      const flags = { [first?.key ?? '']: true, [second?.key ?? '']: true }
      const rows = node?.kind === 'command' ? await node.loadRows(flags) : undefined
      const columns = rows ? (await loadDeclaredColumns(rows)).printable : []
      for (const name of validNames(columns)) offered.add(name)
    }
  }
  expect(new Set([...(await fieldsInHelp(path.join(' '))).values()].flat())).toEqual(offered)
})

/** The lines of `reads` have these flags in order to print every column. */
const optionalFlags = / (--(count-only|deleted|prev-kv|time|diff|who|detail|ranges|dry-run)|-l)\b/g

const withoutOptionalFlags = (line: string): string =>
  line.replace(optionalFlags, '').replace(/^((du|history) .*) --from \S+/, '$1')

test.each([...new Set([...reads, ...previews].map(withoutOptionalFlags))])(
  '`%s` accepts the fields of its help with only the flags that the help names',
  async (line) => {
    const command = (await resolveCommand(argsOf(line), registry)).path.join(' ')
    const lists = await fieldsInHelp(command)
    expect(lists.size).toBeGreaterThan(0)
    for (const [flags, fields] of lists) {
      // The test of `writes` runs `del`, and an interactive watch takes no key.
      if ((command === 'del' && flags === '') || flags === '--interactive') continue
      const given = flags.replace('BACKUP', 'DIR/backup').replace('SNAPSHOT', 'DIR/now.db')
      const isEffective = command === 'context show' && flags !== ''
      const names = fields.join().replace('key.N', 'key.1')
      const args = [isEffective ? command : line, given, command === 'auth import' && '--dry-run']
      await outputOf(args.filter(Boolean).join(' '), '--columns', names)
    }
  },
)

/** These columns differ from one run to the next. */
const varyingPattern = /^(ttl|time|tookMs|roundTripMs|lagSeconds|verified|seen|message)$/

function toCell(field: unknown): string {
  if (field === undefined) return ''
  if (typeof field === 'string') return JSON.stringify(field).slice(1, -1).replaceAll('\\"', '"')
  const isList = Array.isArray(field) && field.every((item) => typeof item !== 'object')
  return isList ? field.join(',') : JSON.stringify(field)
}

const linesOf = (text: string): string[] => text.split('\n').slice(0, -1)

test.each([...reads, ...previews])('`%s` prints each column in each format', async (line) => {
  const columns = await columnsOf(line)
  const names = columns.map(({ name }) => name)
  const print = (format: string) => outputOf(line, '-w', format, '--columns', names.join())
  const stableNames = names.filter((name) => !varyingPattern.test(name))
  const stableCells = (row: Record<string, unknown>) => stableNames.map((name) => toCell(row[name]))
  const rows = linesOf(await print('jsonl')).map((text) => JSON.parse(text))
  expect(rows.length).toBeGreaterThan(0)
  expect(parseYaml(await print('yaml')).map(stableCells)).toEqual(rows.map(stableCells))

  const cells = linesOf(await print('simple')).map((text) => text.split('\t'))
  expect(cells.map(({ length }) => length)).toEqual(rows.map(() => names.length))
  const printed = cells.map((row) => stableNames.map((name) => row[names.indexOf(name)]))
  expect(printed).toEqual(rows.map(stableCells))

  expect(linesOf(await print('csv'))[0]).toBe(names.join())
  const header = `| ${columns.map(columnTitle).join(' | ')} |`
  expect(linesOf(await print('markdown'))[0]).toBe(header)
  expect(linesOf(await print('table'))[1]?.replace(/ +/g, ' ')).toBe(header)
})

async function conditionOfNoRow(line: string): Promise<string> {
  const column = (await columnsOf(line)).find(({ kind }) => kind === undefined || kind.unit)
  return `--where=${column?.name}=nothing`
}

const plainReads = reads.filter((line) => !line.includes('--count'))

test.each(plainReads.filter((line) => !line.startsWith('top')))(
  '`%s` counts its rows with --count-only and --exit-code',
  async (line) => {
    const count = linesOf(await outputOf(line, '-w', 'jsonl')).length
    const none = await conditionOfNoRow(line)
    const summarize = async (...flags: string[]) => {
      const { code, text, stderr } = await runSample(line, ...flags)
      return { code, text, stderr: stderr.replace(/^reading the backup .*\n/, '') }
    }
    // The counts of `get` keep the form of other formats.
    for (const format of line.startsWith('get') ? ['simple'] : ['simple', 'table', 'json']) {
      const flags = ['--count-only', '-w', format]
      expect(await summarize(...flags)).toMatchObject({ code: 0, text: `${count}\n` })
      expect(await summarize(...flags, none)).toMatchObject({ code: 0, text: '0\n' })
    }
    const [ifRows, ifNone] = line.startsWith('diff') ? [7, 0] : [0, 7]
    for (const format of ['simple', 'table', 'jsonl']) {
      const flags = ['--exit-code', '-w', format]
      expect((await summarize(...flags)).code).toBe(ifRows)
      expect((await summarize(...flags, none.replace('=nothing', '!=nothing'))).code).toBe(ifRows)
      expect((await summarize(...flags, none)).code).toBe(ifNone)
    }
  },
)

test.each([...plainReads, 'auth status'].filter((line) => !/^(top|diff)/.test(line)))(
  '`%s` tests the number of its rows with --expect-count',
  async (line) => {
    const count = linesOf(await outputOf(line, '-w', 'jsonl')).length
    for (const format of ['simple', 'table', 'json', 'yaml']) {
      expect(await outputOf(line, '-w', format, `--expect-count=${count}`)).not.toBe('')
      const failed = await runSample(line, '-w', format, `--expect-count=${count + 1}`)
      expect([failed.code, lastLine(failed)]).toEqual([7, expect.stringMatching(`found ${count}$`)])
    }
    await outputOf(line, '-w', 'jsonl', '--expect-count=0', await conditionOfNoRow(line))
  },
)

test.each([...plainReads, 'auth status'].filter((line) => !/^(top|diff)/.test(line)))(
  '`%s` passes --require only if it has rows, and all of them meet it',
  async (line) => {
    const names = (await columnsOf(line)).map(({ name }) => name)
    const stableNames = names.filter((name) => !varyingPattern.test(name))
    const rows = linesOf(await outputOf(line, '--columns', stableNames.join()))
    const cells = rows.map((row) => row.split('\t'))
    // The column with the most different cells shows best which rows fail.
    const [{ name, texts }] = stableNames
      .map((name, index) => ({ name, texts: cells.map((row) => row[index]) }))
      .filter(({ texts }) => texts.every((text) => /^[^\\,]+$/.test(text)))
      .sort((a, b) => new Set(b.texts).size - new Set(a.texts).size)
    const [text] = texts
    const failing = rows.filter((_, index) => texts[index] === text)
    const verb = failing.length === 1 ? 'does' : 'do'
    const unmet = `${failing.length} of ${rows.length} row${rows.length === 1 ? '' : 's'} ${verb}`
    for (const format of [['-w', 'simple'], ['-w', 'table'], ['-w', 'yaml'], ['--count-only']]) {
      const check = async (...flags: string[]) => {
        const result = await runSample(line, ...format, ...flags)
        return `${format.join(' ')}: ${result.code} ${result.code === 0 ? '' : lastLine(result)}`
      }
      const start = `${format.join(' ')}:`
      expect(await check(`--require=${name}!=`)).toBe(`${start} 0 `)
      expect(await check(`--require=${name}!=${text}`)).toBe(
        `${start} 7 Error: ${unmet} not meet --require`,
      )
      expect(await check(`--require=${name}!=`, `--where=${name}=`)).toBe(
        `${start} 7 Error: --require needs at least one row, but there is none`,
      )
    }
    const print = async (condition: string) =>
      linesOf(
        (await runSample(line, '--columns', stableNames.join(), `--require=${condition}`)).text,
      )
    expect([await print(`${name}!=`), await print(`${name}!=${text}`)]).toEqual([[], failing])
  },
)

const singleRowPattern = /^(lease timetolive|auth can-i|snapshot hashkv|backup verify)/
const lists = plainReads.filter((line) => !singleRowPattern.test(line))

test.each(lists)('`%s` sorts by each column, and then limits', async (line) => {
  const names = (await columnsOf(line)).map(({ name }) => name)
  const stableNames = names.filter((name) => !varyingPattern.test(name))
  const print = async (...flags: string[]) =>
    linesOf(await outputOf(line, '--columns', stableNames.join(), ...flags))
  const unsorted = await print()
  for (const name of stableNames) {
    const flags = [`--sort-by=${name}`, '--order=descend']
    const sorted = await print(...flags)
    expect(sorted.toSorted(), name).toEqual(unsorted.toSorted())
    // The limit of `top` counts only prefixes.
    if (!line.startsWith('top')) expect(await print(...flags, '--limit=1')).toEqual([sorted[0]])
  }
})

test.each(lists.filter((line) => !line.startsWith('top')))(
  '`%s` applies --limit in every format, or refuses it',
  async (line) => {
    const count = linesOf(await outputOf(line, '-w', 'jsonl')).length
    for (const format of ['simple', 'table', 'json', 'yaml']) {
      const { code, text } = await runSample(line, '-w', format, '--limit=1')
      const declared = await declarationOf(argsOf(line))
      const isText =
        format === 'simple' || (format === 'json' && (declared?.kind || declared?.hasJsonDocument))
      expect(code).toBe(declared?.isSimpleText && isText ? 4 : 0)
      if (count > 1) expect(text).not.toBe(await outputOf(line, '-w', format))
    }
  },
)

test('top selects and sorts its prefixes before the limit applies', async () => {
  const line = 'top --from DIR/backup --limit 1 --depth 1 --where kind=prefix --columns prefix'
  expect(await outputOf(line)).toBe('/app/\n')
  expect(await outputOf(line, '--where=deletions>0')).toBe('/gone\n')
  expect(await outputOf(line, '--order=ascend')).toBe('/gone\n')
  expect(await outputOf(line, '--sort-by=deletions', '--order=descend')).toBe('/gone\n')
})

test.each([...previews, 'watch k', 'wait k'])('`%s` does not sort or limit', async (line) => {
  for (const flag of ['--sort-by=key', '--limit=1'])
    expect(await runSample(line, flag)).toMatchObject({ code: 1, dialled: [] })
})

test.each(['watch k', 'wait k', 'top', 'status --watch'])('`%s` counts no rows', async (line) => {
  for (const flag of ['--exit-code', '--count-only', '--expect-count=1', '--require=key=a']) {
    const { code, dialled } = await runSample(line, flag)
    expect([code, dialled]).toEqual([line === 'status --watch' ? 128 : 1, []])
  }
})

test.each([...reads, 'auth status'].filter((line) => !line.includes('--count-only')))(
  '`%s` declares the kinds of its columns, and matches fixed words in any letter case',
  async (line) => {
    const columns = await columnsOf(line)
    const print = async (...flags: string[]) =>
      linesOf(
        await outputOf(
          line,
          '-w',
          'jsonl',
          '--columns',
          columns.map((it) => it.name).join(),
          ...flags,
        ),
      )
    const rows = (await print()).map((text) => JSON.parse(text))
    for (const { name, kind: { words } = {} } of columns) {
      const values = rows.map((row) => row[name]).filter((it) => it !== undefined)
      for (const value of values) {
        if (typeof value === 'boolean' || words) expect(words, name).toContain(`${value}`)
      }
      // A watch would wait for the events that a condition omits.
      if (words === undefined || line.startsWith('watch')) continue
      for (const word of words) {
        const swapped = word === word.toLowerCase() ? word.toUpperCase() : word.toLowerCase()
        const expected = values.filter((value) => `${value}` === word)
        expect(await print(`--where=${name}=${swapped}`), word).toHaveLength(expected.length)
      }
      const refused = await runSample(line, `--where=${name}=other`, '-w', 'jsonl')
      expect([refused.code, refused.dialled]).toEqual([4, []])
      expect(lastLine(refused)).toContain(words.join(', '))
    }
  },
)

test.each(plainReads)('`%s` declares the unit of each size and duration', async (line) => {
  for (const { name, kind } of await columnsOf(line)) {
    if (/bytes|size|quota/i.test(name)) expect(kind?.unit, name).toBe('bytes')
    if (/(ttl|seconds)$/i.test(name)) expect(kind?.unit, name).toBe('seconds')
  }
})

test.each(plainReads)('`%s` compares each column with --where', async (line) => {
  const names = (await columnsOf(line)).map(({ name }) => name)
  const stableNames = names.filter((name) => !varyingPattern.test(name))
  const print = (...flags: string[]) => outputOf(line, '--columns', stableNames.join(), ...flags)
  const [first = ''] = linesOf(await print())
  const conditions = first
    .split('\t')
    .flatMap((cell, index) => (cell.includes('\\') ? [] : `--where=${stableNames[index]}=${cell}`))
  expect(new Set(linesOf(await print(...conditions)))).toEqual(new Set([first]))
  const [condition = ''] = conditions
  expect(linesOf(await print(condition.replace(/(?<==\w+)=/, '!=')))).not.toContain(first)

  // Without --columns, the simple format omits the rows too, or refuses the flag.
  const unfiltered = await outputOf(line)
  const { code, text, stderr } = await runSample(line, await conditionOfNoRow(line))
  if ((await declarationOf(argsOf(line)))?.isSimpleText) expect(stderr).toContain('add --columns')
  else expect([code, linesOf(text).length < linesOf(unfiltered).length]).toEqual([0, true])
})

test.each(allLines)('`%s` refuses an unknown column before any request', async (line) => {
  const result = await runSample(line, '--columns=nothing')
  expect([result.code, result.text, result.dialled]).toEqual([4, '', []])
  for (const { name } of await columnsOf(line)) expect(lastLine(result)).toContain(name)
})

test.each([...previews, ...writes].filter((line) => !/^(auth status|del )/.test(line)))(
  '`%s` refuses --where',
  async (line) => {
    const { code, stderr, dialled } = await runSample(line, '--where=key=/app/a')
    expect([code, dialled]).toEqual([1, []])
    expect(stderr).toContain('--where only selects rows to print')
  },
)

test.each(Object.entries(sampledKinds))(
  '`%s` prints each column of a sample',
  async (line, kind) => {
    expect(await declarationOf(argsOf(line))).toMatchObject({ kind })
    const columns = resultColumns(kind).map(({ name }) => name)
    const settings = { hex: false, tableStyle: 'ascii', color: false, columns } as const
    const { print } = await loadFormat('simple', settings)
    const rows = Object.values(samples[kind]).flatMap((result) =>
      linesOf(`${print(result).stdout}`),
    )
    expect(new Set(rows.map((row) => row.split('\t').length))).toEqual(new Set([columns.length]))
  },
)

test.each(writes)('`%s` prints its columns on one line', async (line) => {
  const names = (await columnsOf(line)).map(({ name }) => name)
  const rows = linesOf(await outputOf(line, '--columns', names.join()))
  expect(rows.map((row) => row.split('\t').length)).toEqual([names.length])
  expect(rows[0]?.split('\t').at(-1)).not.toBe('')
})
