// Tests `make-mirror`: argument parsing, and mirroring between the bundled server and a real etcd
// in both directions.
import { describe, expect, test } from 'vitest'
import { parseMakeMirrorOptions } from '../../../src/cli/commands/make-mirror.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { lastLine, run } from '../../support/cli/run.js'
import { tsctl } from '../../support/cli/tools.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { withMember } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const defaults = {
  prefix: '',
  rev: 0n,
  maxTxnOps: 128n,
  destPrefix: '',
  noDestPrefix: false,
  destCert: '',
  destKey: '',
  destCacert: '',
  destInsecureTransport: true,
  destUser: '',
  destPassword: '',
}
const bytes = (text: string): Buffer => Buffer.from(text)

test.each([
  [{}, { prefix: bytes(''), destinationPrefix: bytes(''), fromRevision: 0n, opsMax: 128 }],
  [{ prefix: 'a/' }, { prefix: bytes('a/'), destinationPrefix: bytes('a/') }],
  [
    { prefix: 'a/', destPrefix: 'b/' },
    { prefix: bytes('a/'), destinationPrefix: bytes('b/') },
  ],
  [{ destPrefix: 'b/' }, { prefix: bytes(''), destinationPrefix: bytes('b/') }],
  [
    { prefix: 'a/', noDestPrefix: true },
    { prefix: bytes('a/'), destinationPrefix: bytes('') },
  ],
  [{ rev: 1n }, { fromRevision: 0n }],
  [{ rev: -5n }, { fromRevision: 0n }],
  [{ rev: 2n }, { fromRevision: 2n }],
  [
    { rev: 2n, prefix: 'a/' },
    { prefix: bytes('a/'), destinationPrefix: bytes('a/') },
  ],
  [{ maxTxnOps: 5n }, { opsMax: 5 }],
])('parses the make-mirror flags %o', (flags, expected) => {
  expect(parseMakeMirrorOptions({ ...defaults, ...flags }, ['d']).mirror).toMatchObject(expected)
})

test('the destination has its own TLS settings', () => {
  const flags = { destCert: 'c', destKey: 'k', destCacert: 'a', destInsecureTransport: false }
  const { destination } = parseMakeMirrorOptions({ ...defaults, ...flags }, ['host:1'])
  expect(destination).toEqual({
    endpoints: ['host:1'],
    tls: {
      cert: 'c',
      key: 'k',
      cacert: 'a',
      insecureSkipVerify: false,
      insecureTransport: false,
    },
  })
  expect(parseMakeMirrorOptions(defaults, ['host:1']).destination.tls).toEqual({
    cert: undefined,
    key: undefined,
    cacert: undefined,
    insecureSkipVerify: false,
    insecureTransport: true,
  })
})

test.each([
  [[], 'make-mirror takes one destination argument'],
  [['a', 'b'], 'make-mirror takes one destination argument'],
  [
    ['a', '--dest-prefix=x', '--no-dest-prefix'],
    '`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one',
  ],
])('rejects make-mirror %j', async (args, message) => {
  const result = await run(['make-mirror', ...args])
  expect(result).toMatchObject({ code: 128, dialled: [] })
  expect(lastLine(result)).toBe(`Error: ${message}`)
})

test.each([
  [['--dest-user=root:secret'], { name: 'root', password: 'secret' }],
  [['--dest-user=ro:ot', '--dest-password=secret'], { name: 'ro:ot', password: 'secret' }],
  [['--dest-user=root'], { name: 'root', password: 'typed' }],
  [[], undefined],
])('make-mirror %j uses separate credentials for the destination', async (args, user) => {
  const argv = ['make-mirror', 'there', ...args, '--user=here:here', '--endpoints=here']
  const result = await run(argv, { stdin: 'typed\n', connection: () => ({}) })
  const [destination, source] = result.dialled
  expect(destination).toMatchObject({ endpoints: ['there'], token: undefined })
  expect(destination?.user).toEqual(user)
  expect(source).toMatchObject({ endpoints: ['here'], user: { name: 'here', password: 'here' } })
  expect(result.stdout.toString()).toBe(
    user?.password === 'typed' ? 'Destination Password: \n' : '',
  )
})

test('the destination takes timeouts and size limits from the global flags and variables', async () => {
  const env = { ETCDCTL_DIAL_TIMEOUT: '7s', ETCDCTL_KEEPALIVE_TIME: '11s' }
  const args = ['make-mirror', 'there', '--max-request-bytes=5000']
  const { dialled } = await run(args, { env, connection: () => ({}) })
  const limits = { dialTimeoutMs: 7000, keepaliveTimeMs: 11_000, maxSendBytes: 5000 }
  expect(dialled).toMatchObject([limits, limits])
})

test('the destination may be a context, with its credentials', async () => {
  const home = testDir()
  const environment = { env: { HOME: home }, connection: () => ({}) }
  await run(['context', 'set', 'staging', '--endpoints=s:1', '--user=u:p'], environment)
  const { dialled } = await run(['make-mirror', 'staging', '--endpoints=here:1'], environment)
  expect(dialled.map(({ endpoints, user }) => [endpoints, user?.name])).toEqual([
    [['s:1'], 'u'],
    [['here:1'], undefined],
  ])
  const { dialled: typed } = await run(['make-mirror', 'staging', '--dest-user=v:p'], environment)
  expect(typed[0]).toMatchObject({ endpoints: ['staging'], user: { name: 'v' } })
})

test('the running total is printed every thirty seconds', async () => {
  const clock = createManualClock()
  const kvs = ['a', 'b', 'c'].map((key) => ({ key: bytes(key), value: bytes('v') }))
  const response = RangeResponse.fromPartial({ kvs, header: { revision: '5', raft_term: '2' } })
  let end = (): void => {}
  const ended = new Promise<void>((resolve) => {
    end = resolve
  })
  const connection = () => ({
    rangeRaw: async () => Buffer.from(RangeResponse.encode(response).finish()),
    kv: { txn: async () => ({}) },
    watch: async function* () {
      clock.advance(29_999)
      const kv = { key: bytes('a'), value: bytes('w'), mod_revision: '6' }
      yield { events: [{ type: 0, kv }], compact_revision: '0' }
      clock.advance(1)
      clock.advance(30_000)
      end()
      yield { events: [], canceled: true, compact_revision: '0', cancel_reason: 'enough' }
    },
  })
  const result = await run(['make-mirror', 'there'], { clock, connection })
  await ended
  expect(result.stdout.toString()).toBe('4\n4\n')
  expect(lastLine(result)).toBe('Error: rpc error: code = FailedPrecondition desc = enough')
})

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
  readonly port: number
}

type StartServer = () => Promise<RunningServer>

/**
 * Returns a function that runs a command against the server and returns its output. It throws if
 * the command fails.
 */
const client =
  ({ endpoint }: RunningServer) =>
  async (...args: string[]): Promise<string> => {
    const env = { ETCDCTL_ENDPOINTS: endpoint }
    const { code, stdout, stderr } = await run(args, { env, connection: 'real' })
    if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`)
    return stdout.toString()
  }

const getAllArgs = ['get', '', '--prefix'] as const

/** Starts mirroring the source to the destination. The mirror stops when the result is disposed. */
function startMirror(
  [source, destination]: readonly [{ endpoint: string }, RunningServer],
  args: readonly string[],
): AsyncDisposable {
  const env = { ETCDCTL_ENDPOINTS: source.endpoint }
  const running = tsctl.start(['make-mirror', destination.endpoint, ...args], env)
  return { [Symbol.asyncDispose]: () => running.end() }
}

const waitForKey = (onDestination: ReturnType<typeof client>, key: string): Promise<string> =>
  onDestination('wait', key, '--timeout=0')

const numberedKeys = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `k${String(index).padStart(4, '0')}`)

/** Stores each key as its own value, a hundred keys in each revision. */
const putKeys = (server: RunningServer, keys: readonly string[]): Promise<void> =>
  withMember(server, async ({ kv }) => {
    const puts = keys.map((key) => ({ request_put: { key: bytes(key), value: bytes(key) } }))
    while (puts.length > 0) await kv.txn({ success: puts.splice(0, 100) })
  })

function mirrorTests(startSource: StartServer, startDestination: StartServer): void {
  test('copies existing keys and later changes under the destination prefix', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    for (const key of ['m/1', 'm/2', 'm/m/3', 'other']) await onSource('put', key, `v of ${key}`)
    await using _mirror = startMirror([source, destination], ['--prefix=m/', '--dest-prefix=copy/'])
    await waitForKey(onDestination, 'copy/m/3')
    await onSource('put', 'other', 'still not')
    await onSource('put', 'm/4', 'new')
    await onSource('del', 'm/1')
    await onSource('put', 'm/2', 'changed')
    await onDestination('wait', 'copy/2', '--value=changed', '--timeout=0')
    expect(await onDestination(...getAllArgs)).toBe(
      'copy/2\nchanged\ncopy/4\nnew\ncopy/m/3\nv of m/m/3\n',
    )
  })
}

/** Defines the tests of data that needs several responses or transactions. */
function sizeTests(startSource: StartServer, startDestination: StartServer): void {
  test('copies more keys than one response holds', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    const count = repetitions({ always: 1010, all: 2010 })
    await putKeys(source, numberedKeys(count))
    await using _mirror = startMirror([source, destination], ['--prefix=k', '--no-dest-prefix'])
    await waitForKey(onDestination, String(count - 1))
    const copy = await onDestination(...getAllArgs)
    const original = await onSource('get', 'k', '--prefix')
    expect(copy).toBe(original.replace(/^k(.*)\n(.*)\n/gm, '$1\n$2\n'))
  })

  test('copies values that together exceed the transaction size limit', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f'])
      await onSource('put', key, key.repeat(400_000))
    await using _mirror = startMirror([source, destination], [])
    await waitForKey(onDestination, 'f')
    expect(await onDestination(...getAllArgs)).toBe(await onSource(...getAllArgs))
  })
}

/** Defines the tests of the flags that select and group the changes. */
function flagTests(startSource: StartServer, startDestination: StartServer): void {
  test('copies all keys unchanged if no prefix is given', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    await onSource('put', '\x00first', '1')
    await onSource('put', 'z', '2')
    await using _mirror = startMirror([source, destination], [])
    await waitForKey(onDestination, 'z')
    await onSource('put', 'last', '3')
    await waitForKey(onDestination, 'last')
    expect(await onDestination(...getAllArgs)).toBe(await onSource(...getAllArgs))
  })

  test('writes transactions of --max-txn-ops operations', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    await putKeys(source, numberedKeys(10))
    await using _mirror = startMirror(
      [source, destination],
      ['--prefix=k', '--no-dest-prefix', '--max-txn-ops=4'],
    )
    await waitForKey(onDestination, '0009')
    await putKeys(
      source,
      Array.from({ length: 10 }, (_, i) => `knew${i}`),
    )
    await waitForKey(onDestination, 'new9')
    const { kvs } = JSON.parse(await onDestination('get', 'new', '--prefix', '-w', 'json'))
    const revisions = kvs.map((kv: { mod_revision: number }) => kv.mod_revision)
    const [first] = revisions
    // The ten changes of one revision are written in batches of four.
    const together = [0, 0, 0, 0, 1, 1, 1, 1, 2, 2]
    expect(revisions).toEqual(together.map((part) => first + part))
    const base = JSON.parse(await onDestination('get', '000', '--prefix', '-w', 'json')).kvs
    expect(base.map((kv: { mod_revision: number }) => kv.mod_revision)).toEqual([
      ...[2, 2, 2, 2, 3, 3, 3, 3, 4, 4],
    ])
    const copy = await onDestination(...getAllArgs)
    const original = await onSource('get', 'k', '--prefix')
    expect(copy).toBe(original.replace(/^k(.*)\n(.*)\n/gm, '$1\n$2\n'))
  })

  test('--rev resumes at a revision without copying earlier keys', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const [onSource, onDestination] = [client(source), client(destination)]
    await onSource('put', 'p/old', '1')
    const at = JSON.parse(await onSource('put', 'p/missed', '2', '-w', 'json')).header.revision
    await onSource('del', 'p/old')
    await onSource('put', 'p/new', '3')
    await using _mirror = startMirror([source, destination], ['--prefix=p/', `--rev=${at}`])
    await waitForKey(onDestination, 'p/new')
    expect(await onDestination(...getAllArgs)).toBe('p/missed\n2\np/new\n3\n')
  })
}

/** Defines the tests of how a mirror handles failures. */
function failureTests(startSource: StartServer, startDestination: StartServer): void {
  test('resumes where it stopped after its source connection breaks', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: source.port },
    })
    const [onSource, onDestination] = [client(source), client(destination)]
    await onSource('put', 'a', '1')
    await using _mirror = startMirror([{ endpoint: `127.0.0.1:${proxy.port}` }, destination], [])
    await waitForKey(onDestination, 'a')
    for (const value of ['2', '3', '4']) {
      proxy.cut()
      await onSource('put', value, value)
      await waitForKey(onDestination, value)
    }
    expect(await onDestination(...getAllArgs)).toBe(await onSource(...getAllArgs))
  })

  test('fails if the start revision is compacted', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    const onSource = client(source)
    for (const value of ['1', '2', '3', '4']) await onSource('put', 'k', value)
    await onSource('compaction', '4')
    const env = { ETCDCTL_ENDPOINTS: source.endpoint }
    const args = ['make-mirror', destination.endpoint, '--rev=2']
    const { code, stderr } = await run(args, { env, connection: 'real' })
    const message = 'etcdserver: mvcc: required revision has been compacted'
    expect({ code, stderr }).toEqual({ code: 1, stderr: `Error: ${message}\n` })
  })

  test('fails if a write to the destination is rejected', async () => {
    await using source = await startSource()
    await using destination = await startDestination()
    await client(source)('put', 'k', 'v'.repeat(1_200_000))
    const small = ['make-mirror', destination.endpoint, '--max-request-bytes=1000000']
    const env = { ETCDCTL_ENDPOINTS: source.endpoint }
    const { code, stderr } = await run(small, { env, connection: 'real' })
    expect(code).toBe(1)
    expect(stderr).toMatch(/^Error: rpc error: code = ResourceExhausted desc = /)
  })
}

const startBundled: StartServer = () => startEmbedded({ storage: 'memory' })

describe('make-mirror from one bundled server to another', () => {
  mirrorTests(startBundled, startBundled)
  sizeTests(startBundled, startBundled)
  flagTests(startBundled, startBundled)
  failureTests(startBundled, startBundled)
})

const suitesWithEtcd = repetitions({
  always: [mirrorTests],
  all: [mirrorTests, sizeTests, flagTests],
})

describeWithEtcd('make-mirror from the bundled server to a real etcd', () => {
  for (const defineTests of suitesWithEtcd) defineTests(startBundled, () => startRealEtcd())
})
describeWithEtcd('make-mirror from a real etcd to the bundled server', () => {
  for (const defineTests of suitesWithEtcd) defineTests(() => startRealEtcd(), startBundled)
})
