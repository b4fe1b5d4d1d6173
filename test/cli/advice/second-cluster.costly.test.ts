// Tests that the hint of a command with two clusters is about the cluster that has failed.
import { expect, test } from 'vitest'
import { explainForSecondCluster } from '../../../src/cli/advice/second-cluster.js'
import { formatExplanation } from '../../../src/connection/diagnosis/diagnosis.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { createTsctl } from '../../support/cli/tsctl.js'

const tsctl = createTsctl()
const stderrOf = async (server: { endpoint: string }, ...args: string[]): Promise<string> =>
  (await tsctl(args, { server })).stderr

test.each(['copy /a /b --to', 'make-mirror'])(
  '%s: only the full cluster is compacted',
  async (line) => {
    await using source = await startServer()
    await using full = await startServer({ limits: { quotaBytes: 1 } })
    await stderrOf(source, 'put', '/a/k', 'v')
    const stderr = await stderrOf(source, ...line.split(' '), full.endpoint)
    expect(stderr).toContain(`tsctl --endpoints ${full.endpoint} defrag --cluster --compact`)
    expect(stderr).not.toContain(source.endpoint)
  },
)

test.each([
  ['diff /a --to', '--user=NAME'],
  ['mirror reset /a --to', '--user=NAME'],
  ['make-mirror', '--dest-user=NAME'],
])('%s names the cluster that requires a user', async (line, flag) => {
  await using open = await startServer()
  await using locked = await startServer({ auth: { rootPassword: 'pw' } })
  await stderrOf(open, 'put', '/a/k', 'v')
  const stderr = await stderrOf(open, ...line.split(' '), locked.endpoint)
  expect(stderr).toContain(`cluster ${locked.endpoint}: this cluster requires a user`)
  expect(stderr).toContain(flag)
  expect(await stderrOf(locked, ...line.split(' '), open.endpoint)).toMatch(
    /^this cluster requires/,
  )
})

const explain = (symptom, facts, cluster) =>
  explainForSecondCluster([{ symptom, facts }], cluster, ([first]) => formatExplanation(first))

test('the flags for a context belong to `context set`', () => {
  expect(explain('userEmpty', {}, { context: 'dr' })).toContain('tsctl context set dr')
  expect(explain('noSpace', {}, { context: 'dr' })).not.toContain('context set')
})

test('an address is suggested without --endpoints, and a key with that text stays unchanged', () => {
  const cluster = { endpoints: ['b:2379'] }
  expect(explain('speaksTls', { where: 'b:2379' }, cluster)).toMatch(/use https:\/\/b:2379$/)
  const grant = 'grant read /args/--endpoints=a'
  expect(explain('permissionDenied', { grant }, cluster)).toContain(grant)
})

test('--leases keep is suggested only within one cluster', async () => {
  await using source = await startServer()
  await using other = await startServer()
  await stderrOf(source, 'put', '/a/k', 'v', '--ttl', '1h')
  expect(await stderrOf(source, 'copy', '/a', '/b')).toContain('use --leases keep')
  expect(await stderrOf(source, 'copy', '/a', '/b', '--to', other.endpoint)).toContain(
    'use --leases renew',
  )
})
