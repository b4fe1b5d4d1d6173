// ls, find and du: the same words on a running bundled server, a real etcd, an old revision and a
// snapshot file give the same answers; bad input gets a clear one.
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { open, tell } from '../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../../support/real-etcd.js'
import { lastLine, run } from '../framework/run.js'

/** Words without their place, and what they print for the history in stores.ts. */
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

async function printed(words: readonly string[], env: Env): Promise<string> {
  const { code, stdout, stderr } = await run(words, { connection: 'real', env })
  expect([code, stderr]).toEqual([0, ''])
  return stdout.toString('latin1')
}

/** Runs every scenario on a source; `from` is what --from is given. */
function suite(from: () => { env: Env; from?: string }): void {
  test.each(scenarios)('%j', async ([word = '', ...more], expected) => {
    const { env, from: source } = from()
    const place = source === undefined ? [] : ['--from', source]
    // What is compared with itself does not differ.
    const rest = more.map((one) => (one === 'SAME' ? (source ?? String(last)) : one))
    expect(await printed([word, ...place, ...rest], env)).toBe(expected)
  })
}

const env = (endpoint: string): Env => ({ ETCDCTL_ENDPOINTS: endpoint })

/** A history that went on after the one that is asked about. */
async function spoilt(connection: Connection): Promise<void> {
  await connection.kv.deleteRange({ key: Buffer.from('/app'), range_end: Buffer.from('0') })
  await connection.kv.put({ key: Buffer.from('/later'), value: Buffer.from('x') })
}

let server: Embedded
let connection: Connection
let last = 0
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  connection = await open(server.endpoint)
  last = (await tell(connection)).last
})
afterAll(async () => {
  await connection?.close()
  await server?.[Symbol.asyncDispose]()
})

describe('the bundled server', () => {
  describe('now', () => suite(() => ({ env: env(server.endpoint) })))
  describe('as another cluster, at an older revision', () => {
    beforeAll(() => spoilt(connection))
    suite(() => ({ env: env('127.0.0.1:1'), from: `http://${server.endpoint}@${last}` }))

    test.each([
      'find WORD',
      'diff WORD --keys-only',
      'export WORD',
      'rollback WORD --dry-run',
      'copy WORD /copy/app --dry-run',
    ])('%s means a key and what is below it, with a slash at its end only that', async (line) => {
      const found = async (word: string) => {
        const words = `${line} --from ${last}`.replace('WORD', word).split(' ')
        const text = await run(words, { connection: 'real', env: env(server.endpoint) })
        const keys = ['/app', '/app/new', '/application']
        return keys.filter((key) => new RegExp(`${key}["\\n]`).test(`${text.stdout}`))
      }
      expect(await found('/app')).toEqual(['/app', '/app/new'])
      expect(await found('/app/')).toEqual(['/app/new'])
    })
  })
})

describeWithEtcd('a real etcd', () => {
  let etcd: RealEtcd
  let saved: string
  beforeAll(async () => {
    etcd = await startRealEtcd()
    saved = path.join(etcd.dir, 'saved.db')
    const there = await open(etcd.endpoint)
    await tell(there)
    await etcd.etcdctl(['snapshot', 'save', saved])
    await spoilt(there)
    await there.close()
  })
  afterAll(() => etcd?.[Symbol.asyncDispose]())
  describe('at an older revision', () => {
    suite(() => ({ env: env(etcd.endpoint), from: String(last) }))
  })
  describe('saved', () => suite(() => ({ env: {}, from: saved })))

  test(
    'diff compares a file with the cluster, and a file with itself at another ' + 'time',
    async () => {
      const words = ['diff', '--from', saved, '/app']
      expect(await printed([...words, '--keys-only'], env(etcd.endpoint))).toBe(
        '- /app\n- /app/db/host\n- /app/gone\n- /app/new\n- /app/\u00ff\u0000\u001b[2J\n',
      )
      const older = ['diff', '--from', `${saved}@7`, '--to', saved]
      expect(await printed([...older, '/app/new'], {})).toBe('+ /app/new\n    +1\n')
      expect(await printed([...older, '/many/1'], {})).toBe(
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

  test('du tells what names take, and of a file also what their past does', async () => {
    const words = ['du', '/app/db', '--from']
    expect(await printed([...words, `${last}`], env(etcd.endpoint))).toBe(
      '    13 B        1  host\n',
    )
    expect(await printed([...words, saved], {})).toBe(
      '    13 B     46 B        1  host\n     0 B     40 B        0  port\n',
    )
  })
})

test.each([
  [['ls', 'a', 'b'], 128, 'Error: ls takes one prefix'],
  [['ls', '--depth', '0'], 128, 'Error: --depth must be at least 1, not 0'],
  [['du', '--separator', ''], 128, 'Error: --separator needs at least one character'],
  [
    ['find', '--from', 'README.md'],
    1,
    /^Error: README\.md is neither an export nor a snapshot of etcd, or a damaged/,
  ],
  [['find', '--from', 'none.db'], 1, 'Error: open none.db: no such file or directory'],
  [['history'], 128, /^Error: history takes one key, or a prefix that ends with the separator$/],
  [['diff', '/app'], 128, /^Error: diff needs --from or --to/],
  [['diff', 'a', 'b', 'c'], 128, /^Error: diff takes one prefix or two/],
  [['ls', '--from', '999'], 1, /revision 999 does not exist yet; the newest is 12$/],
])('%j fails with %i', async (words, code, message) => {
  const answer = await run(words, { connection: 'real', env: env(server.endpoint) })
  expect([answer.code, lastLine(answer)]).toEqual([code, expect.stringMatching(message)])
})

test('patterns and sizes that are none are refused with their reason', async () => {
  const reasons = {
    '--regex': /Unterminated group/,
    '--name': /out of order/,
    '--larger': /a size is/,
  }
  for (const [flag, reason] of Object.entries(reasons)) {
    const { code, stderr } = await run(['find', flag, flag === '--regex' ? 'a(' : '[z-a]'])
    expect([code, stderr]).toEqual([1, expect.stringMatching(reason)])
  }
})
