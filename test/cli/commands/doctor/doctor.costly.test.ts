// Tests what `doctor` reports for a healthy cluster, and that it leaves the cluster unchanged. The
// connection diagnosis tests cover the broken situations.
import { describe, expect, test } from 'vitest'
import { diagnosisSteps } from '../../../../src/connection/diagnosis/diagnosis.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startDroppingProxy } from '../../../support/network/dropping-proxy.js'

const tsctl = createTsctl()

ignoreStalls()

interface Row {
  step: string
  endpoint?: string
  result: string
  problem?: string
  seen: string
  remedy?: string
}

const parseRows = (stdout: Buffer | string): Row[] => JSON.parse(`${stdout}`)

describe('doctor on a healthy cluster', () => {
  test('reports every step in order', async () => {
    await using server = await startServer({ auth: { rootPassword: 'pw' } })
    const flags = [`--endpoints=${server.endpoint}`, '--user=root:pw']
    const { code, stdout, stderr } = await tsctl('doctor --all -w json', ...flags)
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    // Only a context names a backup.
    const steps = diagnosisSteps.filter((step) => step !== 'backup')
    expect(parseRows(stdout).map(({ step }) => step)).toEqual(steps)
  })

  test('sends its test write through the Raft log without changing the revision', async () => {
    await using server = await startServer()
    const status = async () => {
      const args = ['endpoint', 'status', '-w', 'json', `--endpoints=${server.endpoint}`]
      const [row] = JSON.parse((await tsctl(args)).stdout)
      return row.Status
    }
    const before = await status()
    const text = (await tsctl('doctor', { server })).stdout
    const after = await status()
    expect(`${text}`).toMatch(/^(ok|warning) +write .*\d ms/m)
    expect(after.header.revision).toBe(before.header.revision)
    // The second entry is the alarm query, which every server passes through its Raft log.
    expect(after.raftIndex).toBe(before.raftIndex + 2)
  })
})

test('doctor checks the endpoints that --discovery-srv resolves to', async () => {
  await using server = await startServer()
  const { hostname: name, port } = new URL(server.endpoint)
  const { stdout } = await tsctl('doctor --discovery-srv=example.com -w json', {
    resolveSrv: async (service) =>
      service === '_etcd-client._tcp.example.com'
        ? [{ name, port: Number(port), priority: 0 }]
        : [],
  })
  const endpoints = parseRows(stdout).map(({ endpoint }) => endpoint)
  expect(new Set(endpoints.filter((one) => one !== undefined))).toEqual(new Set([server.endpoint]))
})

test('a check that fails is named, and the others still run', async () => {
  await using server = await startServer()
  server.faults.fail('Maintenance/Alarm', { code: 'Internal', message: 'made up' })
  const args = ['doctor', '-w', 'json', '--timeout=30s', `--endpoints=${server.endpoint}`]
  const { code, stdout } = await tsctl(args)
  const rows = parseRows(stdout)
  expect(rows.filter(({ result }) => result === 'failure')).toMatchObject([
    { step: 'alarms', problem: 'checkFailed', seen: expect.stringContaining('made up') },
  ])
  const steps = rows.map(({ step }) => step)
  expect(steps).toEqual(expect.arrayContaining(['login', 'read', 'write', 'quota', 'history']))
  expect(code).toBe(1)
})

test('a test write that a restart loses is not a failure', async () => {
  await using server = await startServer()
  await using proxy = await startDroppingProxy(new URL(server.endpoint).host)
  const lost = new Set(['Txn', 'Alarm'])
  proxy.choose = (method) => (lost.delete(method) ? { what: 'response' } : undefined)
  const args = ['doctor', '-w', 'json', '--timeout=2s', `--endpoints=${proxy.endpoint}`]
  const { stdout } = await tsctl(args)
  expect(parseRows(stdout).filter(({ result }) => result === 'failure')).toEqual([])
  expect(lost.size).toBe(0)
})

test('the verdict says what was examined, and what could not be measured', async () => {
  await using server = await startServer()
  const flags = [`--endpoints=${server.endpoint}`, '--metrics-endpoints=127.0.0.1:1']
  const options = { connection: 'real', terminal: { columns: 200 } } as const
  const { stdout } = await run(['doctor', '--timeout=30s', '--color=never', ...flags], options)
  expect(`${stdout}`).toMatch(/^unknown +disk +.*no metrics/m)
  expect(`${stdout}`).toMatch(/^ok +connection +name, address, tcp, tls, http2$/m)
  expect(`${stdout}`).toMatch(/^ok +consistency +there is only one member$/m)
  expect(`${stdout}`).not.toMatch(/^ok +(performance|tcp)/m)
  expect(`${stdout}`).toMatch(/^Not measured: disk, peers, elections, watchers/m)
})

test('a terminal is told that the data was not compared, and a pipe gets no such row', async () => {
  const args = ['doctor', '--endpoints=127.0.0.1:1', '--color=never']
  const onScreen = await tsctl(args, { terminal: { columns: 200 } })
  expect(onScreen.stdout).toMatch(/^unknown +consistency .*not compared; run `doctor` again/m)
  const piped = await tsctl(args)
  expect(piped.stdout + piped.stderr).not.toContain('consistency')
})

test('--strict fails on a warning', async () => {
  await using server = await startServer()
  const flags = [`--endpoints=${server.endpoint}`, '--user=a:b', '--strict']
  const { code, stderr } = await tsctl('doctor', ...flags)
  expect(code).toBe(1)
  expect(stderr).toMatch(/^Error: \d+ warnings?\n$/)
})

test('a member that responds may take longer than a second, unless --timeout forbids it', async () => {
  await using server = await startServer()
  server.faults.latency('Status', '1200ms')
  const codeWith = async (...flags: string[]): Promise<number> =>
    (await tsctl('doctor', ...flags, { server })).code
  expect(await Promise.all([codeWith('--timeout=1s'), codeWith()])).toEqual([1, 0])
})
