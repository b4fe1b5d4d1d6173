// Tests that `get` reads the rows of a report in batches at one revision.
import { Writable } from 'node:stream'
import { beforeAll, describe, expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { RangeRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { longTimeoutEnv, type RunOptions, run } from '../../../support/cli/run.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))

/** The first batch has 1,000 keys. */
const keys = Array.from({ length: 2500 }, (_, index) => `/j/${String(index).padStart(4, '0')}`)
const value = JSON.stringify({ state: 'old', log: 'x'.repeat(200) })

beforeAll(async () => {
  await Promise.all(keys.map((key) => etcd.put(key, value)))
})

interface GetOptions extends RunOptions {
  /** Whether the server has RangeStream, as etcd has since 3.7. */
  readonly canStream?: boolean
  /** Runs after the server has sent the first batch, and before `get` receives it. */
  afterFirstBatch?(): Promise<unknown>
  /** Is called when `get` has taken the response with the last key. */
  onLastKey?(): void
}

async function get(flags: string, options: GetOptions = {}) {
  const { canStream = true, afterFirstBatch, onLastKey } = options
  const requests: RangeRequest[] = []
  function observe(response: Buffer): Buffer {
    if (response.includes(keys.at(-1))) onLastKey?.()
    return response
  }
  const connection: RunOptions['connection'] = async (connectOptions, deps) => {
    const real = await connect(connectOptions, deps)
    return {
      ...real,
      async rangeRaw(request, call) {
        const isFirst = requests.push(RangeRequest.fromPartial(request)) === 1
        const response = await real.rangeRaw(request, call)
        if (isFirst) await afterFirstBatch?.()
        return observe(response)
      },
      async *rangeStream(request, call) {
        if (!canStream) throw new RpcError(Status.unimplemented, 'unknown method RangeStream')
        requests.push(RangeRequest.fromPartial(request))
        for await (const response of real.rangeStream(request, call)) yield observe(response)
      },
    }
  }
  const args = `get /j/ --prefix ${flags} --endpoints ${server.endpoint}`.split(/ +/)
  const { code, stdout, stderr } = await run(args, { connection, env: longTimeoutEnv, ...options })
  return { code, lines: `${stdout}`.split('\n').slice(0, -1), stderr, requests }
}

test('a full disk ends the batches with its own error', async () => {
  const error = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  const stdout = new Writable({ write: (_chunk, _encoding, done) => setImmediate(done, error) })
  const { code, stderr } = await get('--columns key', { stdout })
  expect([code, stderr]).toEqual([6, expect.stringContaining('write to standard output')])
})

test('an export names the cause if its header cannot be written', async () => {
  const error = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
  const stdout = new Writable({ write: (_chunk, _encoding, done) => setImmediate(done, error) })
  const args = ['export', '/j/', '--endpoints', server.endpoint]
  const { code, stderr } = await run(args, { connection: 'real', stdout })
  expect([code, stderr]).toEqual([6, expect.stringContaining('write to standard output')])
})

async function compact(): Promise<void> {
  await etcd.put('/other', '')
  const args = ['compaction', `${server.server.service.store.revision}`]
  const { code } = await run([...args, '--endpoints', server.endpoint], { connection: 'real' })
  expect(code).toBe(0)
}

test('a serializable report is whole although the revision of its response is compacted', async () => {
  // A gRPC proxy returns such a response from its cache.
  const { code, lines } = await get('--columns key --consistency s', { afterFirstBatch: compact })
  expect([code, lines]).toEqual([0, keys])
})

describe.each([
  ['a stream', true],
  ['pages', false],
])('with the rest in %s', (_name, canStream) => {
  test('a report is that of one revision, although the range changes', async () => {
    async function afterFirstBatch(): Promise<void> {
      await etcd.put('/j/1500', '{"state":"new"}')
      await etcd.put('/j/1500a', value)
      await etcd.delete('/j/2400')
    }
    const { code, lines } = await get('--columns key,value.state', { canStream, afterFirstBatch })
    expect(await etcd.delete('/j/1500a')).toBeTruthy()
    await Promise.all(['/j/1500', '/j/2400'].map((key) => etcd.put(key, value)))
    expect([code, lines]).toEqual([0, keys.map((key) => `${key}\told`)])
  })

  test.each(['--columns key', '--where value.state=new --expect-count 0'])(
    'a compaction between two batches fails %s',
    async (flags) => {
      const { code, stderr } = await get(flags, { canStream, afterFirstBatch: compact })
      expect([code, stderr]).toEqual([1, expect.stringContaining('compacted')])
    },
  )

  test('all batches are read although the reader of the output is stalled', async () => {
    let text = ''
    let resume = (): void => {}
    const isRead = new Promise<void>((resolve) => {
      resume = resolve
    })
    const stdout = new Writable({
      write(chunk, _encoding, done) {
        text += chunk
        void isRead.then(() => done())
      },
    })
    const { code } = await get('--columns key,value', { canStream, stdout, onLastKey: resume })
    expect([code, text]).toEqual([0, keys.map((key) => `${key}\t${value}\n`).join('')])
  })
})

test.each([
  ['--columns key,modRevision', true],
  ['--where version>0 --count-only', true],
  ['--count-by version', true],
  ['--columns key --sort-by modRevision', true],
  ['--columns key,value.state', false],
  ['--columns key,size', false],
  ['--columns key --where value.state=old', false],
  ['--columns key --require value!=', false],
  ['--columns key --sort-by value.state', false],
  ['--where version>0', false],
  ['--columns key --consistency l', true],
  // Since etcd 3.7, a response without values has no leases.
  ['--columns key,lease', false],
])('%s is read in batches, with keys_only %s', async (flags, isKeysOnly) => {
  const { code, requests } = await get(flags)
  expect([code, requests.map((it) => it.keys_only)]).toEqual([0, [isKeysOnly, isKeysOnly]])
})

test.each<[string, RunOptions['program']?]>([
  [''],
  ['-w json'],
  ['--keys-only'],
  ['', 'etcdctl'],
  ['--columns key --sort-by MODIFY'],
  ['--columns key --order DESCEND'],
  ['--columns key --consistency s'],
  ['--columns key --min-mod-rev 2'],
  ['--columns key --max-create-rev 99999'],
])('"%s" keeps its one request (%s)', async (flags, program = 'tsctl') => {
  const { code, requests } = await get(flags, { program })
  expect([code, requests.map((it) => it.limit)]).toEqual([0, ['0']])
})
