// Tests the everyday reports of a three-member cluster: their tables on terminals of common widths,
// and the columns that scripts read by position.
import { beforeAll, describe, expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-width.js'
import { StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { failing, type RunOptions, run } from '../../../support/cli/run.js'
import { etcdctl } from '../../../support/cli/tools.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { withAsciiBorders } from '../../../support/etcdctl-differences.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { installedVersion } from '../../../support/servers/etcd-version.js'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'

ignoreStalls()

const cluster = suiteResource(() => startCluster())
beforeAll(async () => {
  await uncolored(['put', '/app/name', 'shop'])
  await uncolored(['put', `/app/${'a-long-segment/'.repeat(9)}url`, 'a long value\n'.repeat(30)])
  await uncolored(['put', '/app/worker', 'up', '--ttl=1h'])
})

const uncolored = (args: string[], options: RunOptions = {}) =>
  run([...args, `--endpoints=${cluster.endpoints}`, '--color=never'], {
    connection: 'real',
    ...options,
  })

const cellsOf = (table: Buffer): string[][] =>
  `${table}`
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) =>
      line
        .split('|')
        .slice(1, -1)
        .map((cell) => cell.trim()),
    )

describe.each([80, 120, 200])('in %i columns', (columns) => {
  const all: [string, string[]][] = [
    ['endpoint status', ['ENDPOINT', 'ID', 'VERSION', 'DB SIZE', 'IS LEADER']],
    ['endpoint health', ['ENDPOINT', 'HEALTH', 'TOOK']],
    ['member list', ['ID', 'NAME', 'CLIENT ADDRS']],
    ['get /app/ --prefix', ['KEY', 'VALUE']],
  ]
  // `endpoint status` has the widest table.
  const always = columns === 80 ? all : all.slice(0, 1)
  test.each(repetitions({ always, all }))(
    '%s has one line for each row',
    async (command, mainTitles) => {
      const args = [...command.split(' '), '-w=table']
      const { stdout, stderr } = await uncolored(args, { terminal: { columns } })
      const [titles = [], ...rows] = cellsOf(stdout)
      expect(titles).toEqual(expect.arrayContaining(mainTitles))
      expect(rows).toHaveLength(3)
      expect(`${stdout}${stderr}`.split('\n').filter((line) => textWidth(line) > columns)).toEqual(
        [],
      )
      const { stderr: omissions } = await uncolored([...args, `--width=${columns}`])
      expect(stderr !== '').toBe(/^columns hidden|text shortened/.test(omissions))
      const [allTitles = []] = cellsOf((await uncolored(args)).stdout)
      expect(
        allTitles.filter((title) => !titles.includes(title) && !omissions.includes(title)),
      ).toEqual([])
    },
  )
})

test('under the name etcdctl, a table keeps all its columns on a terminal', async () => {
  const options = { terminal: { columns: 80 }, program: 'etcdctl' } as const
  const { stdout, stderr } = await uncolored(['endpoint', 'status', '-w=table'], options)
  expect(cellsOf(stdout)[0]).toHaveLength(16)
  expect(stderr).toBe('')
})

test('an alarm is shown whole in 80 columns, in a table', async () => {
  const errors = ['memberID:10276657743932975437 alarm:NOSPACE']
  const response = StatusResponse.fromPartial({
    header: { member_id: '10276657743932975437' },
    errors,
  })
  const { stdout } = await run(['endpoint', 'status', '-w=table', '--color=never'], {
    terminal: { columns: 80 },
    connection: () => ({ maintenance: { status: async () => response } }),
  })
  expect(cellsOf(stdout).map((cells) => cells.at(-1))).toEqual([
    'ERRORS',
    ...(errors[0]?.split(' ') ?? []),
  ])
})

test('an unhealthy endpoint is colored on a terminal, and only its name is escaped', async () => {
  const args = ['endpoint', 'health', '--endpoints=unix:missing\x07.sock', '--command-timeout=1s']
  const { stderr } = await run(args, {
    terminal: { columns: 80 },
    connection: () => ({ kv: { range: failing(new Error('no \x1b[2J')) } }),
  })
  expect(stderr).toContain(
    'unix:missing\\a.sock is \x1b[31munhealthy\x1b[39m: failed to commit proposal: no \\x1b[2J\n',
  )
})

describe('TSCTL_STATUS_COLUMNS', () => {
  const status = (version: string, ...flags: string[]) =>
    uncolored(['endpoint', 'status', ...flags], {
      env: { TSCTL_STATUS_COLUMNS: version },
      program: 'etcdctl',
    })

  test.each([
    ['3.4', 10, 4],
    ['3.5', 10, 4],
    ['3.5.21', 10, 4],
    ['3.6', 16, 8],
    ['', 16, 8],
  ])('"%s" gives %i fields, with the leader at index %i', async (version, count, index) => {
    const rows = `${(await status(version)).stdout}`.split('\n', 3).map((line) => line.split(', '))
    expect(rows.map(({ length }) => length)).toEqual([count, count, count])
    expect(rows.map((fields) => fields[index]).sort()).toEqual(['false', 'false', 'true'])
  })

  test('changes neither named fields nor selected columns', async () => {
    expect(`${(await status('3.5', '-w=jsonl')).stdout}`).toContain('"dbSizeInUse":')
    expect(cellsOf((await status('3.5', '-w=table', '--columns=quota')).stdout)[0]).toEqual([
      'QUOTA',
    ])
  })

  test('is refused if it names no known version', async () => {
    expect(await status('35')).toMatchObject({ code: 128, dialled: [] })
  })

  describeWithEtcd('beside etcdctl', () => {
    test('its version gives the same columns', async () => {
      const env = { ETCDCTL_ENDPOINTS: cluster.endpoints.join() }
      const { stdout } = await etcdctl.run(['endpoint', 'status', '-w=table'], env)
      const theirs = withAsciiBorders(Buffer.from(stdout, 'latin1').toString())
      const ours = await status(installedVersion, '-w=table')
      const firstColumns = (table: Buffer) => cellsOf(table).map((cells) => cells.slice(0, 3))
      expect(cellsOf(ours.stdout)[0]).toEqual(cellsOf(Buffer.from(theirs))[0])
      expect(firstColumns(ours.stdout)).toEqual(firstColumns(Buffer.from(theirs)))
    })
  })
})
