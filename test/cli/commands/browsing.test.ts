// Tests `ls`, `find`, `du`, `history` and `diff`. The same arguments must give the same output on a
// running bundled server, a real etcd, an old revision and a snapshot file. Invalid input must give
// a clear error.
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { writeSampleHistory } from '../../data/keyspace/sample-history.js'
import { lastLine, run } from '../../support/cli/run.js'
import { open } from '../../support/clients/connecting.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { suiteServer } from '../../support/servers/suite-server.js'

/**
 * Each scenario is a command line without --from, and its expected output for the shared sample
 * history.
 */
const scenarios: readonly [string[], string][] = [
  [['ls'], '/app\n/app/\n/application\n/large\n/many/\nno-slash\n\u00ff\u00ff\n'],
  [['ls', '/app'], 'db/\ngone\nnew\n\u00ff\u0000\u001b[2J\n'],
  [['ls', '-l', '/many/'], '      19 0/\n      20 1/\n      20 2/\n'],
  [['ls', '--depth', '2', '/app'], 'db/\n  host\ngone\nnew\n\u00ff\u0000\u001b[2J\n'],
  [['ls', '--depth', '2', '-w', 'jsonl', '/app/db'], '{"name":"host"}\n'],
  [['ls', '--separator', 'plica', '/ap'], 'tion\n'],
  [['find', '/app'], '/app\n/app/db/host\n/app/gone\n/app/new\n/app/\u00ff\u0000\u001b[2J\n'],
  [['find', '--name', 'ho*'], '/app/db/host\n'],
  [['find', '--name', '/app*/host'], '/app/db/host\n'],
  [['find', '--name', 'app*'], '/app\n/application\n'],
  [['find', '--regex', 'h[aeiou]st$'], '/app/db/host\n'],
  [['find', '--value', 'no part'], '/application\n'],
  [['find', '--value-regex', '^(no|the) (part|key)'], '/app\n/application\n'],
  [['find', '--text', 'ain', '/app'], '/app/gone\n'],
  [['find', '--text', 'host', '/app'], '/app/db/host\n'],
  [['find', '--larger', '100k'], '/large\n'],
  [['find', '-l', '/app/db'], '     1 B          9  /app/db/host\n'],
  [
    ['find', '--sort-by', 'size', '/app'],
    '/app/\u00ff\u0000\u001b[2J\n/app\n/app/gone\n/app/db/host\n/app/new\n',
  ],
  [
    ['find', '--sort-by', 'revision', '/app'],
    '/app/db/host\n/app/new\n/app/gone\n/app/\u00ff\u0000\u001b[2J\n/app\n',
  ],
  [['find', '--newer-than', '9'], '/many/1/1\n'],
  [['find', '--lease', '0', '-0', '/app/db'], '/app/db/host\0'],
  [
    ['find', '-w', 'jsonl', '/app/db'],
    '{"key":"/app/db/host","createRevision":2,"modRevision":9,"version":3}\n',
  ],
  [
    ['history', '/app/db/host'],
    '         2 PUT        1 B  a\n         6 PUT        1 B  b\n         9 PUT        1 B  c\n',
  ],
  [
    ['history', '--diff', '/app/db/'],
    [
      '         2 PUT        1 B  /app/db/host\n    +a\n',
      '         2 PUT        4 B  /app/db/port\n    +5432\n',
      '         6 PUT        1 B  /app/db/host\n    -a\n    +b\n',
      '         8 DELETE          /app/db/port\n    -5432\n',
      '         9 PUT        1 B  /app/db/host\n    -b\n    +c\n',
    ].join(''),
  ],
  [['history', '/app/none'], ''],
  [
    ['history', '-w', 'jsonl', '/app/gone'],
    [
      '{"event":"PUT","key":"/app/gone","value":"for a ' +
        'while","createRevision":6,"modRevision":6,"version":1}\n',
      '{"event":"DELETE","key":"/app/gone","createRevision":0,"modRevision":7,"version":0}\n',
      '{"event":"PUT","key":"/app/gone","value":"again","createRevision":8,"modRevision":8,"version":1}\n',
    ].join(''),
  ],
  [['diff', '--to', 'SAME', '/'], ''],
  [['diff', '--to', 'SAME', '/app/db/host', '/app/new'], '~ /app/new\n    -c\n    +1\n'],
  [
    ['diff', '--to', 'SAME', '--keys-only', '/app', '/application/'],
    ['db/host', 'gone', 'new', '\u00ff\u0000\u001b[2J']
      .map((name) => `- /application/${name}\n`)
      .join(''),
  ],
  [['du', '--depth', '2', '-w', 'jsonl', '/none'], ''],
]

type Env = Record<string, string>

async function stdoutOf(args: readonly string[], env: Env): Promise<string> {
  const { code, stdout, stderr } = await run(args, { connection: 'real', env })
  expect([code, stderr]).toEqual([0, ''])
  return stdout.toString('latin1')
}

/**
 * Runs every scenario against one source. The callback returns the environment and the value of
 * --from.
 */
/** Returns the scenarios for a further source. The three values of `third` cover all of them. */
const thirdOfScenarios = (third: number): typeof scenarios =>
  repetitions<typeof scenarios>({
    always: scenarios.filter((_, index) => index % 3 === third),
    all: scenarios,
  })

function scenarioTests(selected: typeof scenarios, from: () => { env: Env; from?: string }): void {
  test.each(selected)(
    '%j prints the expected output',
    async ([command = '', ...more], expected) => {
      const { env, from: source } = from()
      const fromArgs = source === undefined ? [] : ['--from', source]
      // `SAME` stands for the source itself, so that `diff` compares the source with itself.
      const rest = more.map((one) => (one === 'SAME' ? (source ?? String(lastRevision)) : one))
      expect(await stdoutOf([command, ...fromArgs, ...rest], env)).toBe(expected)
    },
  )
}

const env = (endpoint: string): Env => ({ ETCDCTL_ENDPOINTS: endpoint })

/** Makes further changes, so that the current state differs from the revision under test. */
async function makeLaterChanges(connection: Connection): Promise<void> {
  await connection.kv.deleteRange({ key: Buffer.from('/app'), range_end: Buffer.from('0') })
  await connection.kv.put({ key: Buffer.from('/later'), value: Buffer.from('x') })
}

const server = suiteServer()
let connection: Connection
let lastRevision = 0
beforeAll(async () => {
  connection = await open(server.endpoint)
  lastRevision = (await writeSampleHistory(connection)).last
})
afterAll(() => connection?.close())

describe('the bundled server', () => {
  describe('at the current revision', () =>
    scenarioTests(scenarios, () => ({ env: env(server.endpoint) })))
  describe('addressed by URL, at an older revision', () => {
    beforeAll(() => makeLaterChanges(connection))
    scenarioTests(thirdOfScenarios(0), () => ({
      env: env('127.0.0.1:1'),
      from: `http://${server.endpoint}@${lastRevision}`,
    }))

    test.each([
      'find WORD',
      'diff WORD --keys-only',
      'export WORD',
      'rollback WORD --dry-run',
      'copy WORD /copy/app --dry-run',
    ])(
      '%s selects a key and the keys below it, or only the keys below it with a trailing slash',
      async (line) => {
        const selectedKeys = async (arg: string) => {
          const args = `${line} --from ${lastRevision}`.replace('WORD', arg).split(' ')
          const text = await run(args, { connection: 'real', env: env(server.endpoint) })
          const keys = ['/app', '/app/new', '/application']
          return keys.filter((key) => new RegExp(`${key}["\\n]`).test(`${text.stdout}`))
        }
        expect(await selectedKeys('/app')).toEqual(['/app', '/app/new'])
        expect(await selectedKeys('/app/')).toEqual(['/app/new'])
      },
    )
  })
})

describeWithEtcd('a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())
  let snapshotFile: string
  beforeAll(async () => {
    snapshotFile = path.join(etcd.dir, 'saved.db')
    const etcdConnection = await open(etcd.endpoint)
    await writeSampleHistory(etcdConnection)
    await etcd.etcdctl(['snapshot', 'save', snapshotFile])
    await makeLaterChanges(etcdConnection)
    await etcdConnection.close()
  })
  describe('at an older revision', () => {
    scenarioTests(thirdOfScenarios(1), () => ({
      env: env(etcd.endpoint),
      from: String(lastRevision),
    }))
  })
  describe('saved to a snapshot file', () =>
    scenarioTests(thirdOfScenarios(2), () => ({ env: {}, from: snapshotFile })))

  test(
    'diff compares a file with the cluster, and a file with itself at another ' + 'time',
    async () => {
      const args = ['diff', '--from', snapshotFile, '/app']
      expect(await stdoutOf([...args, '--keys-only'], env(etcd.endpoint))).toBe(
        '- /app\n- /app/db/host\n- /app/gone\n- /app/new\n- /app/\u00ff\u0000\u001b[2J\n',
      )
      const older = ['diff', '--from', `${snapshotFile}@7`, '--to', snapshotFile]
      expect(await stdoutOf([...older, '/app/new'], {})).toBe('+ /app/new\n    +1\n')
      expect(await stdoutOf([...older, '/many/1'], {})).toBe(
        '~ /many/1/1\n    -value 1\n    +changed\n',
      )
      const { code, stdout } = await run([...older, '--exit-code', '-w', 'jsonl', '/app/db'])
      expect([code, stdout.toString()]).toEqual([
        7,
        '{"change":"changed","key":"/app/db/host","before":"b","after":"c"}\n' +
          '{"change":"removed","key":"/app/db/port","before":"5432"}\n',
      ])
    },
  )

  test('du reports the size of each entry, and for a snapshot file also the size of its history', async () => {
    const args = ['du', '/app/db', '--from']
    expect(await stdoutOf([...args, `${lastRevision}`], env(etcd.endpoint))).toBe(
      '    13 B        1  host\n',
    )
    expect(await stdoutOf([...args, snapshotFile], {})).toBe(
      '    13 B     46 B        1  host\n     0 B     40 B        0  port\n',
    )
  })
})

test.each([
  [['ls', 'a', 'b'], 128, 'Error: there is 1 argument too many'],
  [['ls', '--depth', '0'], 128, 'Error: --depth must be at least 1, not 0'],
  [['du', '--separator', ''], 128, 'Error: --separator needs at least one character'],
  [
    ['find', '--from', 'README.md'],
    1,
    /^Error: README\.md is text, but not the output of `export`; only `diff` and `import` read/,
  ],
  [['find', '--from', 'none.db'], 1, 'Error: open none.db: no such file or directory'],
  [
    ['history'],
    128,
    /^Error: history takes one key, or a prefix that ends with the separator, such as \/app\/$/,
  ],
  [['diff', '/app'], 128, /^Error: diff needs --from or --to/],
  [['diff', 'a', 'b', 'c'], 128, /^Error: there is 1 argument too many.*--from/],
  [['ls', '--from', '999'], 1, /revision 999 does not exist yet; the newest is 12$/],
])('%j fails with exit code %i', async (args, code, message) => {
  const result = await run(args, { connection: 'real', env: env(server.endpoint) })
  expect([result.code, lastLine(result)]).toEqual([code, expect.stringMatching(message)])
})

test('find rejects invalid patterns and sizes with the reason', async () => {
  const reasons = {
    '--regex': /Unterminated group/,
    '--name': /out of order/,
    '--larger': /must be a size/,
  }
  for (const [flag, reason] of Object.entries(reasons)) {
    const { code, stderr } = await run(['find', flag, flag === '--regex' ? 'a(' : '[z-a]'])
    expect([code, stderr]).toEqual([1, expect.stringMatching(reason)])
  }
})
