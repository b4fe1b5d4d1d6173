// Tests `get --stream`, which prints the same output as `get` in every format, but prints each
// chunk as it arrives.
import { beforeAll, describe, expect, test } from 'vitest'
import { RangeResponse, RangeStreamResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { liveRun } from '../../support/cli/live-run.js'
import { lastLine, run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { needsEtcdBefore } from '../../support/servers/etcd-version.js'
import { startFakeServer } from '../../support/servers/fake-server.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer({ config: { maxRequestBytes: 20_000 } })
beforeAll(async () => {
  const value = 'v'.repeat(100)
  for (let batch = 0; batch < 3; batch++) {
    const lines = Array.from({ length: 100 }, (_, i) => `put k${batch}${i} ${value}`)
    const text = `\n${lines.join('\n')}\n\n\n`
    expect((await tsctl('txn', { stdin: text })).code).toBe(0)
  }
})

const tsctl = createTsctl({ server })

describe('get --stream prints the same output as get', () => {
  const formats = ['simple', 'json', 'fields', 'protobuf', 'jsonl', 'csv', 'yaml'] as const
  const ranges = [
    ['k', '--prefix'],
    ['k', '--prefix', '--limit=7'],
    ['k', '--prefix', '--limit=300'],
    ['k', '--prefix', '--keys-only'],
    ['k1', '--from-key', '--rev=3'],
    ['k00'],
    ['none'],
    ['k', '--prefix', '--order=ASCEND', '--sort-by=KEY'],
    ['k', '--prefix', '--sort-by=VALUE'],
    ['k', '--prefix', '--sort-by=MODIFY', '--limit=15'],
    ['k', '--prefix', '--hex'],
  ]
  const all = formats.flatMap((format) => ranges.map((range) => [format, range] as const))
  // Every format prints the first range, and every other range has one format.
  const always = all.filter(([format, range]) => {
    const index = ranges.indexOf(range)
    return index === 0 || format === formats[index % formats.length]
  })
  const cases = repetitions({ always, all })
  test.each(cases)('%s: %s', async (format, range) => {
    const whole = await tsctl('get', ...range, '-w', format)
    const streamed = await tsctl('get', ...range, '-w', format, '--stream')
    expect(streamed.stdoutBytes.equals(whole.stdoutBytes)).toBe(true)
    expect(streamed).toMatchObject({ code: whole.code, stderr: whole.stderr })
  })

  test('with --print-value-only and with --count-only', async () => {
    for (const args of [['--print-value-only'], ['--count-only', '-w', 'fields']]) {
      const whole = await tsctl('get k --prefix', ...args)
      const streamed = await tsctl('get k --prefix', ...args, '--stream')
      expect(whole.stdout.length).toBeGreaterThan(0)
      expect(streamed.stdoutBytes.equals(whole.stdoutBytes)).toBe(true)
    }
  })
})

describe('get --stream is rejected', () => {
  test.each([
    [['--sort-by=VALUE', '--order=ASCEND'], 'RangeStream does not support custom sort orders'],
    [['--order=DESCEND'], 'RangeStream does not support custom sort orders'],
    [['--min-mod-rev=2'], 'RangeStream does not support revision filters'],
  ])('with %s', async (args, message) => {
    const result = await tsctl('get k --prefix --stream', ...args)
    expect(result.code).toBe(1)
    expect(lastLine(result)).toBe(`Error: rpc error: code = Unimplemented desc = ${message}`)
  })

  test.each([
    [['--count-only', '-w', 'json'], 128, 'Error: --count-only is only for `--write-out=fields`'],
    [
      ['--print-value-only', '-w', 'json'],
      128,
      'Error: print-value-only is only for `--write-out=simple`',
    ],
    [['--rev=999'], 1, 'Error: etcdserver: mvcc: required revision is a future revision'],
  ])('with %s', async (args, code, message) => {
    const result = await tsctl('get k --prefix --stream', ...args)
    expect([result.code, lastLine(result), result.stdout.length]).toEqual([code, message, 0])
  })
})

describeWithEtcd('a server that is older than 3.7', () => {
  test(
    'rejects get --stream as unimplemented',
    needsEtcdBefore('3.7', 'has RangeStream'),
    async () => {
      await using etcd = await startRealEtcd()
      const args = ['get', 'k', '--stream', `--endpoints=${etcd.endpoint}`]
      const result = await run(args, { connection: 'real' })
      expect(result.code).toBe(1)
      expect(lastLine(result)).toContain('code = Unimplemented')
    },
  )
})

test.each([
  ['simple', /first\nv\n/, 'first\nv\nsecond\nv\n'],
  [
    'json',
    /"key":"Zmlyc3Q="/,
    '{"header":{"revision":7},"kvs":[{"key":"Zmlyc3Q=","value":"dg=="},{"key":"c2Vjb25k","value":"dg=="}],"count":2}\n',
  ],
])(
  'in the format %s, a chunk is printed before the next one arrives',
  async (format, first, whole) => {
    let resume = (): void => {}
    const resumed = new Promise<void>((resolve) => {
      resume = resolve
    })
    const encodeChunk = (key: string) =>
      RangeStreamResponse.encode(
        RangeStreamResponse.fromPartial({
          range_response: { kvs: [{ key: Buffer.from(key), value: Buffer.from('v') }] },
        }),
      ).finish()
    const header = { revision: '7' }
    const rest = { range_response: { header, count: '2' } }
    await using fake = await startFakeServer({
      unary: {
        'KV/Range': () => RangeResponse.encode(RangeResponse.fromPartial({ header })).finish(),
      },
      streams: {
        'KV/RangeStream': async (stream) => {
          await stream.write(encodeChunk('first'))
          await resumed
          await stream.write(encodeChunk('second'))
          await stream.write(
            RangeStreamResponse.encode(RangeStreamResponse.fromPartial(rest)).finish(),
          )
        },
      },
    })
    const live = liveRun(['get', 'k', '--stream', '-w', format], {
      ETCDCTL_ENDPOINTS: fake.endpoint,
    })
    await live.waitForOutput(first)
    expect(live.stdout()).not.toMatch(/second|c2Vjb25k/)
    resume()
    expect(await live.code).toBe(0)
    expect(live.stdout()).toBe(whole)
  },
)
