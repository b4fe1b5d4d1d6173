// These tests compare tables with those recorded from etcdctl 3.4 (cell by cell where 3.7 has more
// columns) and with the table style of 3.7.
import { describe, expect, test } from 'vitest'
import type { FormatSettings, Result } from '../../../../src/cli/output/result.js'
import { HashKVResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { loadFormat } from '../planned.js'
import { samples } from '../samples.js'
import {
  messageFrom,
  nanoseconds,
  parseJsonExact,
  recordedCases,
  recordedOutput,
  resultOf,
} from './recorded.js'

async function drawTable(result: Result, overrides: Partial<FormatSettings> = {}): Promise<string> {
  const settings = { hex: false, tableStyle: 'ascii', color: false, ...overrides } as const
  const format = await loadFormat('table', settings)
  return String(format.print(result).stdout)
}

/** Parses a drawn table into one record per line, which maps column titles to cells. */
function parseTable(box: string): Record<string, string>[] {
  const lines = box.split('\n').filter((line) => line.startsWith('|'))
  const cells = lines.map((line) =>
    line
      .slice(1, -1)
      .split('|')
      .map((cell) => cell.trim()),
  )
  const [columns = [], ...rows] = cells
  return rows.map((row) => Object.fromEntries(row.map((cell, i) => [columns[i] ?? '', cell])))
}

describe('tables recorded from etcdctl 3.4', () => {
  test.each(['endpoint/health-dead/table', 'endpoint/one-down/health-table'])(
    'reproduces %s byte for byte',
    async (name) => {
      const rows = parseTable(recordedOutput(name)).map((row) => ({
        endpoint: row.ENDPOINT ?? '',
        health: row.HEALTH === 'true',
        tookNs: nanoseconds(row.TOOK ?? ''),
        error: row.ERROR ?? '',
      }))
      expect(rows.length).toBeGreaterThan(0)
      expect(await drawTable({ kind: 'endpointHealth', rows })).toBe(recordedOutput(name))
    },
  )

  test.each(['unstarted', 'learner'])('reproduces member list (%s) byte for byte', async (what) => {
    const json = recordedCases.find(({ name }) => name === `member/list-${what}/json`)
    const result = json && resultOf(json, json)
    if (result === undefined) throw new Error('the case is gone')
    expect(await drawTable(result)).toBe(recordedOutput(`member/list-${what}/table`))
  })

  test('endpoint status includes all cells of 3.4', async () => {
    const responses = parseJsonExact(recordedOutput('endpoint/status/json')) as Record<
      string,
      unknown
    >[]
    const rows = responses.map(({ Endpoint, Status }) => ({
      endpoint: String(Endpoint),
      response: messageFrom(StatusResponse, Status) as StatusResponse,
    }))
    expect(parseTable(await drawTable({ kind: 'endpointStatus', rows }))).toMatchObject(
      parseTable(recordedOutput('endpoint/status/table')),
    )
  })

  test('endpoint hashkv includes all cells of 3.4', async () => {
    const rows = parseTable(recordedOutput('endpoint/hashkv/table')).map((row) => ({
      endpoint: row.ENDPOINT ?? '',
      response: { ...HashKVResponse.decode(Buffer.alloc(0)), hash: Number(row.HASH) },
    }))
    expect(parseTable(await drawTable({ kind: 'endpointHashKv', rows }))).toMatchObject(
      parseTable(recordedOutput('endpoint/hashkv/table')),
    )
  })

  test('snapshot status includes all cells of 3.4', async () => {
    const status = { ...JSON.parse(recordedOutput('snapshot/status/json')), version: '' }
    expect(
      parseTable(await drawTable({ kind: 'snapshotStatus', rows: [{ file: 'a.db', status }] })),
    ).toMatchObject(parseTable(recordedOutput('snapshot/status/table')))
  })
})

const lines = (...all: string[]): string => `${all.join('\n')}\n`

describe('the table style of 3.7', () => {
  test('draws a table with several rows', async () => {
    const { response } = samples.memberList['started and not'] ?? {}
    if (response === undefined) throw new Error('the sample is gone')
    const members = response.members.map((one) => ({ ...one, peerURLs: one.peerURLs.slice(0, 1) }))
    const result = { kind: 'memberList', response: { ...response, members } } as const
    expect(await drawTable(result, { tableStyle: 'unicode' })).toBe(
      lines(
        '┌──────────────────┬───────────┬────────┬────────────────────────┬───────────────────────┬────────────┐',
        '│        ID        │  STATUS   │  NAME  │       PEER ADDRS       │     CLIENT ADDRS      │ IS LEARNER │',
        '├──────────────────┼───────────┼────────┼────────────────────────┼───────────────────────┼────────────┤',
        '│ 8211f1d0f64f3269 │   started │ infra1 │ http://127.0.0.1:12380 │ http://127.0.0.1:2379 │      false │',
        '│ 91bc3c398fb3c146 │ unstarted │        │ http://127.0.0.1:22380 │                       │       true │',
        '└──────────────────┴───────────┴────────┴────────────────────────┴───────────────────────┴────────────┘',
      ),
    )
  })

  test('draws a table with one row', async () => {
    const result = samples.snapshotStatus['of 3.7']
    if (result === undefined) throw new Error('the sample is gone')
    expect(await drawTable(result, { tableStyle: 'unicode' })).toBe(
      lines(
        '┌─────────┬──────────┬────────────┬────────────┬─────────┐',
        '│  HASH   │ REVISION │ TOTAL KEYS │ TOTAL SIZE │ VERSION │',
        '├─────────┼──────────┼────────────┼────────────┼─────────┤',
        '│ 7ef846e │   485261 │      11642 │      94 MB │   3.7.0 │',
        '└─────────┴──────────┴────────────┴────────────┴─────────┘',
      ),
    )
  })

  test('omits the header separator in an empty Unicode table', async () => {
    expect(await drawTable({ kind: 'endpointHashKv', rows: [] }, { tableStyle: 'unicode' })).toBe(
      lines(
        '┌──────────┬──────┬───────────────┐',
        '│ ENDPOINT │ HASH │ HASH REVISION │',
        '└──────────┴──────┴───────────────┘',
      ),
    )
  })

  test('keeps the header separator in an empty ASCII table, as etcdctl 3.4 does', async () => {
    expect(await drawTable({ kind: 'endpointHashKv', rows: [] })).toBe(
      lines(
        '+----------+------+---------------+',
        '| ENDPOINT | HASH | HASH REVISION |',
        '+----------+------+---------------+',
        '+----------+------+---------------+',
      ),
    )
  })
})

const health = (endpoint: string, error: string): Result => ({
  kind: 'endpointHealth',
  rows: [{ endpoint, health: false, tookNs: undefined, error }],
})

test('counts wide characters as two columns and combining marks as zero', async () => {
  expect(await drawTable(health('日本', 'e\u0301'))).toBe(
    lines(
      '+----------+--------+------+-------+',
      '| ENDPOINT | HEALTH | TOOK | ERROR |',
      '+----------+--------+------+-------+',
      '|     日本 |  false |      |     e\u0301 |',
      '+----------+--------+------+-------+',
    ),
  )
  expect(await drawTable(health('日本語日本語', 'x'))).toContain('| 日本語日本語 |')
})

test('splits a cell at line feeds, and trims and aligns each line', async () => {
  expect(await drawTable(health('host', ' first \nsecond one '))).toBe(
    lines(
      '+----------+--------+------+------------+',
      '| ENDPOINT | HEALTH | TOOK |   ERROR    |',
      '+----------+--------+------+------------+',
      '|     host |  false |      |      first |',
      '|          |        |      | second one |',
      '+----------+--------+------+------------+',
    ),
  )
})

test('neither wraps nor truncates a long cell with spaces', async () => {
  const error = 'one two three '.repeat(20).trim()
  expect(error.length).toBe(279)
  expect(await drawTable(health('host', error))).toContain(`| ${error} |`)
})

test('keeps column widths consistent in a table that is drawn in batches', async () => {
  const users = Array.from({ length: 450 }, (_, i) => (i === 449 ? 'the longest name' : `u${i}`))
  const response = { header: undefined, users }
  for (const tableStyle of ['ascii', 'unicode'] as const) {
    const box = await drawTable({ kind: 'userList', response }, { tableStyle })
    const bar = tableStyle === 'ascii' ? '|' : '│'
    const rows = box.trimEnd().split('\n')
    expect(new Set(rows.map((row) => row.length))).toEqual(new Set(['the longest name'.length + 4]))
    const names = rows.filter((row) => row.startsWith(bar)).map((row) => row.slice(1, -1).trim())
    expect(names).toEqual(['USER', ...users])
    expect(rows.length).toBe(users.length + 4)
  }
})

test('color does not change the layout', async () => {
  for (const kind of ['memberList', 'endpointHealth', 'watch', 'alarm'] as const) {
    for (const result of Object.values(samples[kind])) {
      const plain = await drawTable(result)
      const colored = await drawTable(result, { color: true })
      // biome-ignore lint/suspicious/noControlCharactersInRegex: the escapes are what is removed.
      expect(colored.replace(/\u001b\[\d+m/g, '')).toBe(plain)
      if (plain.includes('|')) expect(colored).not.toBe(plain)
    }
  }
})

test('escapes keys and values that would break the table', async () => {
  const key = Buffer.from('a\n|\u001b[2J')
  const kv = { key, create_revision: '2', mod_revision: '2', version: '1', lease: '0' }
  const kvs = [{ ...kv, value: Buffer.of(0xff, 0x20) }]
  const response = { header: undefined, kvs, more: false, count: '1' }
  expect(await drawTable({ kind: 'get', response })).toBe(
    lines(
      '+---------------+---------+-----------------+--------------+---------+-------+',
      '|      KEY      |  VALUE  | CREATE REVISION | MOD REVISION | VERSION | LEASE |',
      '+---------------+---------+-----------------+--------------+---------+-------+',
      '| "a\\n|\\x1b[2J" | "\\xff " |               2 |            2 |       1 |       |',
      '+---------------+---------+-----------------+--------------+---------+-------+',
    ),
  )
})

test('only a table with a width shortens two long values to their difference', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server })
  const common = 'x'.repeat(80)
  for (const end of ['old', 'new']) await tsctl('put k', common + end)
  const changedRow = async (...flags: string[]): Promise<string | undefined> => {
    const table = await tsctl.summary('history k --diff -w=table', ...flags)
    return table.split('\n').find((line) => line.includes('new'))
  }
  expect(await changedRow()).toContain(`${common}new`)
  expect(await changedRow('--width=400')).toMatch(/…x+new/)
})
