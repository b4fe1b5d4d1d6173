// Tests `check perf` and `check datascale`: their workloads, arguments and verdicts, a one-minute
// run on an accelerated clock, and the cleanup of their keys.
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { describe, expect, test } from 'vitest'
import { parseResidentMemory } from '../../../src/cli/commands/check/datascale.js'
import { evaluatePerfReport } from '../../../src/cli/commands/check/perf.js'
import { parseDatascaleOptions, parsePerfOptions } from '../../../src/cli/commands/check.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { liveRun } from '../../support/cli/live-run.js'
import { failing, lastLine, type Run, run } from '../../support/cli/run.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const commonFlags = { prefix: 'p', autoCompact: true, autoDefrag: false }

test.each([
  ['s', 150, 50, 10_000, 50],
  ['small', 150, 50, 10_000, 50],
  ['m', 1000, 200, 100_000, 200],
  ['medium', 1000, 200, 100_000, 200],
  ['l', 8000, 500, 1_000_000, 500],
  ['large', 8000, 500, 1_000_000, 500],
  ['xl', 15_000, 1000, 3_000_000, 1000],
  ['xLarge', 15_000, 1000, 3_000_000, 1000],
])(
  '--load=%s selects the workload parameters',
  (load, perSecond, perfClients, keyCount, datascaleClients) => {
    const perf = { perSecond, clients: perfClients, durationMs: 60_000 }
    expect(parsePerfOptions({ load, ...commonFlags })).toEqual({ ...perf, ...commonFlags })
    const datascale = { keyCount, clients: datascaleClients }
    expect(parseDatascaleOptions({ load, ...commonFlags })).toEqual({
      ...datascale,
      ...commonFlags,
    })
  },
)

test.each(['perf', 'datascale'])('check %s rejects an unknown load', async (subcommand) => {
  for (const load of ['x', 'XL', 'S', 'xlarge']) {
    const result = await run(['check', subcommand, `--load=${load}`])
    expect(result).toMatchObject({ code: 4, dialled: [] })
    expect(lastLine(result)).toBe(`Error: unknown load option ${load}`)
  }
})

const kvs = [{ key: Buffer.from('k') }]

test.each([
  [
    ['perf'],
    `prefix "/etcdctl-check-perf/" has keys. Delete with 'etcdctl del --prefix /etcdctl-check-perf/' first`,
  ],
  [
    ['perf', '--prefix=a"b'],
    `prefix "a\\"b" has keys. Delete with 'etcdctl del --prefix a"b' first`,
  ],
  [
    ['datascale'],
    'prefix "/etcdctl-check-datascale/" has keys. Delete with etcdctl del --prefix /etcdctl-check-datascale/ first',
  ],
])('check %j rejects a prefix that already has keys', async (args, message) => {
  const connection = () => ({ kv: { range: async () => ({ kvs }) } })
  const result = await run(['check', ...args], { connection })
  expect(result).toMatchObject({ code: 3, closedCount: 50 })
  expect(result.stdout.toString()).toBe('')
  expect(lastLine(result)).toBe(`Error: ${message}`)
  expect(result.stderr).toContain('to keep them, use another --prefix')
})

test('check opens one connection per client, up to fifty', async () => {
  const connection = () => ({ kv: { range: failing(new Error('etcdserver: no leader')) } })
  for (const load of ['s', 'xl']) {
    const result = await run(['check', 'perf', `--load=${load}`], { connection })
    expect(result).toMatchObject({ code: 1, stderr: 'Error: etcdserver: no leader\n' })
    expect(result.dialled).toHaveLength(50)
  }
})

const passingReport = {
  perSecond: 149.2,
  slowestSeconds: 0.0123456,
  stddevSeconds: 0.001,
  errors: new Map(),
}

test.each([
  [
    passingReport,
    'PASS: Throughput is 150 writes/s\nPASS: Slowest request took 0.012346s\nPASS: Stddev is 0.001000s\nPASS',
  ],
  [
    { ...passingReport, perSecond: 135 },
    'FAIL: Throughput too low: 136 writes/s\nPASS: Slowest request took 0.012346s\nPASS: Stddev is 0.001000s\nFAIL',
  ],
  [
    { ...passingReport, slowestSeconds: 0.51 },
    'PASS: Throughput is 150 writes/s\nSlowest request took too long: 0.510000s\nPASS: Stddev is 0.001000s\nFAIL',
  ],
  [
    { ...passingReport, slowestSeconds: 0.5, stddevSeconds: 0.1 },
    'PASS: Throughput is 150 writes/s\nPASS: Slowest request took 0.500000s\nPASS: Stddev is 0.100000s\nPASS',
  ],
  [
    { ...passingReport, stddevSeconds: 0.11 },
    'PASS: Throughput is 150 writes/s\nPASS: Slowest request took 0.012346s\nStddev too high: 0.110000s\nFAIL',
  ],
  [
    {
      ...passingReport,
      errors: new Map([
        ['a', 2],
        ['b', 1],
      ]),
    },
    'FAIL: too many errors\nFAIL: ERROR(a) -> 2\nFAIL: ERROR(b) -> 1\nPASS: Throughput is 150 writes/s\nPASS: Slowest request took 0.012346s\nPASS: Stddev is 0.001000s\nFAIL',
  ],
])('computes the perf verdict for %j', (report, text) => {
  const { lines, isPassed } = evaluatePerfReport(report, 150)
  expect(lines.join('\n')).toBe(text)
  expect(isPassed).toBe(text.endsWith('\nPASS'))
})

test.each([
  ['a 1\nprocess_resident_memory_bytes 2.5e+07\nb 2\n', { bytes: 25_000_000 }],
  [
    '# HELP process_resident_memory_bytes Bytes.\n',
    { problem: 'could not find: process_resident_memory_bytes' },
  ],
  ['', { problem: 'could not find: process_resident_memory_bytes' }],
  ['process_resident_memory_bytes much\n', { problem: 'parse error: much is not a number' }],
])('parses the resident memory from the metrics %j', (metrics, memory) => {
  expect(parseResidentMemory(metrics)).toEqual(memory)
})

const perfDurationMs = 60_000

/**
 * Returns a clock on which the load of `check perf` runs `factor` times faster. Timeouts keep their
 * real duration.
 */
const acceleratedClock = (factor: number): Clock => ({
  now: () => systemClock.now() * factor,
  wall: () => systemClock.wall(),
  after: (delayMs, callback) =>
    systemClock.after(delayMs === perfDurationMs ? delayMs / factor : delayMs, callback),
  every: (intervalMs, callback) => systemClock.every(intervalMs / factor, callback),
})

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
}

const verdictPattern =
  /^(PASS: Throughput is|FAIL: Throughput too low:) \d+ writes\/s\n(PASS: Slowest request took|Slowest request took too long:) \d+\.\d{6}s\n(PASS: Stddev is|Stddev too high:) \d+\.\d{6}s\n(PASS|FAIL)\n$/

function perfTests(
  startServer: () => Promise<RunningServer>,
  { includesAllCases }: { includesAllCases: boolean },
): void {
  // The tests check the output and the cleanup, not the speed, so the one-minute run is shortened.
  const factor = repetitions({ always: 600, all: 40 })
  const perf = async ({ endpoint }: RunningServer, ...args: string[]): Promise<Run> => {
    const env = {
      ETCDCTL_ENDPOINTS: endpoint,
      // Deadlines are computed from the accelerated time, and none of them may expire.
      ETCDCTL_COMMAND_TIMEOUT: '24h',
      ETCDCTL_DIAL_TIMEOUT: '24h',
      ETCDCTL_KEEPALIVE_TIMEOUT: '24h',
    }
    const argv = ['check', 'perf', ...args]
    return run(argv, { env, clock: acceleratedClock(factor), connection: 'real' })
  }
  const revision = async ({ endpoint }: RunningServer): Promise<number> => {
    const env = { ETCDCTL_ENDPOINTS: endpoint }
    const args = ['get', '/etcdctl-check-perf/', '--prefix', '-w', 'json']
    const { stdout } = await run(args, { env, connection: 'real' })
    const { header, count } = JSON.parse(stdout.toString())
    expect(count).toBeUndefined()
    return header.revision
  }

  test('perf prints a verdict and leaves no keys behind', async () => {
    await using server = await startServer()
    const { code, stdout, stderr } = await perf(server)
    expect(stdout.toString()).toMatch(verdictPattern)
    expect(code).toBe(stdout.toString().endsWith('\nPASS\n') ? 0 : 1)
    expect(stderr).toBe('')
    const writes = (await revision(server)) - 2
    // The target is 150 writes a second for a minute, but a busy machine completes fewer in the
    // shortened time.
    expect(writes).toBeGreaterThan(0)
    expect(writes).toBeLessThanOrEqual(9001)
  })

  if (!includesAllCases) return

  test('perf honors --auto-compact and --auto-defrag, and stops early on a signal', async () => {
    await using server = await startServer()
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const args = ['check', 'perf', '--auto-compact', '--auto-defrag', '--prefix=x']
    const live = liveRun(args, env, { isTerminal: true })
    await live.waitForOutput(/ [1-9] of 60 s/)
    live.interrupt()
    expect(await live.code).toBeLessThanOrEqual(1)
    const [, compacted, rest = ''] =
      /^Compacting with revision (\d+)\nCompacted with revision \1\n(.*)$/s.exec(live.stdout()) ??
      []
    expect(Number(compacted)).toBeGreaterThan(1)
    const defragmented = `Defragmenting "${server.endpoint}"\nDefragmented "${server.endpoint}"\n`
    expect(rest.slice(0, defragmented.length)).toBe(defragmented)
    expect(rest.slice(defragmented.length)).toMatch(verdictPattern)
    // The progress bar is for an interactive user. It goes to stderr so that it is not mistaken for
    // the result.
    expect(live.stderr()).toContain(' of 60 s')
  })
}

describe('check on the bundled server', () =>
  perfTests(() => startEmbedded({ storage: 'memory' }), { includesAllCases: true }))
describeWithEtcd('check on a real etcd', () =>
  perfTests(() => startRealEtcd(), { includesAllCases: repetitions({ always: false, all: true }) }),
)

/** Starts a metrics server that responds to each request with the next of `texts`. */
async function startMetricsServer(...texts: string[]) {
  const server = http.createServer((_request, response) => response.end(texts.shift()))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return {
    endpoint: `127.0.0.1:${port}`,
    [Symbol.asyncDispose]: () => new Promise<void>((resolve) => void server.close(() => resolve())),
  }
}

const residentMemoryMetric = (bytes: number): string => `process_resident_memory_bytes ${bytes}\n`
const startMessage =
  'Start data scale check for work load [10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients].\n'

/**
 * Runs `check datascale` against a fake KV service, and returns its result with the numbers of puts
 * and deletes.
 */
async function runDatascale(endpoint: string, put: () => Promise<unknown> = async () => ({})) {
  const counts = { puts: 0, deletes: 0 }
  const kv = {
    range: async () => ({ kvs: [] }),
    put: async () => {
      counts.puts++
      return put()
    },
    deleteRange: async () => {
      counts.deletes++
      return { header: { revision: '9' } }
    },
  }
  const args = ['check', 'datascale', `--endpoints=${endpoint}`]
  const { code, stdout, stderr } = await run(args, { connection: () => ({ kv }) })
  return { code, stdout: stdout.toString(), stderr, ...counts }
}

describe('datascale', () => {
  test('reports the difference between two memory readings', async () => {
    await using metrics = await startMetricsServer(
      residentMemoryMetric(1_000_000),
      residentMemoryMetric(4_145_728),
    )
    const stdout = `${startMessage}PASS: Approximate system memory used : 3.00 MB.\n`
    const counts = { puts: 10_000, deletes: 1 }
    expect(await runDatascale(metrics.endpoint)).toEqual({ code: 0, stdout, stderr: '', ...counts })
  })

  test('compares two readings of the same member behind a load balancer', async () => {
    const ofMember = (id: string, bytes: number) =>
      `etcd_server_id{server_id="${id}"} 1\n${residentMemoryMetric(bytes)}`
    await using metrics = await startMetricsServer(
      ofMember('a', 1_000_000),
      ofMember('b', 90_000_000),
      ofMember('a', 4_145_728),
    )
    expect((await runDatascale(metrics.endpoint)).stdout).toContain('used : 3.00 MB')
  })

  test('fails and writes nothing if the first reading is missing', async () => {
    await using metrics = await startMetricsServer('')
    const stdout =
      'could not find: process_resident_memory_bytes\n' +
      'FAIL: Could not read process_resident_memory_bytes before the put operations.\n'
    const counts = { puts: 0, deletes: 0 }
    expect(await runDatascale(metrics.endpoint)).toEqual({ code: 1, stdout, stderr: '', ...counts })
  })

  test('fails and cleans up if the second reading is invalid', async () => {
    await using metrics = await startMetricsServer(
      residentMemoryMetric(1),
      'process_resident_memory_bytes x',
    )
    const stdout =
      `${startMessage}parse error: x is not a number\n` +
      'FAIL: Could not read process_resident_memory_bytes after the put operations.\n'
    expect(await runDatascale(metrics.endpoint)).toMatchObject({ code: 1, stdout, deletes: 1 })
  })

  test('fails if the metrics endpoint is unreachable', async () => {
    const { code, stdout } = await runDatascale('127.0.0.1:1')
    expect(code).toBe(1)
    expect(stdout).toMatch(
      /^fetch error: nothing listens at 127.0.0.1:1\nFAIL: Could not read .* before/,
    )
  })

  test('counts the failed puts', async () => {
    await using metrics = await startMetricsServer(residentMemoryMetric(1), residentMemoryMetric(2))
    const result = await runDatascale(metrics.endpoint, failing(new Error('etcdserver: no space')))
    const stdout = `${startMessage}FAIL: too many errors\nFAIL: ERROR(etcdserver: no space) -> 10000\n`
    expect(result).toMatchObject({ code: 1, stdout, stderr: '', deletes: 1 })
  })

  test('fails if a TLS file for an https endpoint is missing', async () => {
    const kv = { range: async () => ({ kvs: [] }) }
    const args = ['check', 'datascale', '--endpoints=https://127.0.0.1:1', '--cacert=/none']
    const { code, stdout } = await run(args, { connection: () => ({ kv }) })
    expect(code).toBe(1)
    expect(stdout.toString()).toMatch(/^client certificate error: .*\/none.*\nFAIL: Could not read/)
  })
})

test('perf reports a failure to delete its keys', async () => {
  const kv = {
    range: async () => ({ kvs: [] }),
    put: async () => ({}),
    deleteRange: failing(new Error('etcdserver: request timed out')),
  }
  const result = await run(['check', 'perf'], {
    clock: acceleratedClock(2000),
    connection: () => ({ kv }),
  })
  expect(result.stdout.toString()).toMatch(
    /^FAIL: Cleanup failed during key deletion: ERROR\(etcdserver: request timed out\)\n/,
  )
})
