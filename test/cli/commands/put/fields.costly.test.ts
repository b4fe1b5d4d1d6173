// Tests `put --set` and `--unset` on a server: the transaction, its retries, leases and guards.
import { Readable } from 'node:stream'
import { beforeEach, expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { findLacking, isMisreadTxn } from '../../../../src/connection/kine/kine.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startDroppingProxy } from '../../../support/network/dropping-proxy.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { jsonObject } from '../../../support/values/kubernetes-objects.js'

const server = suiteServer()

const tsctl = createTsctl({ server })
const read = async (column: string) => (await tsctl.summary('get k --columns', column)).slice(4)
const listLeases = async (): Promise<string[]> =>
  (await tsctl.summary('lease list')).split('\n').slice(1)

const initial = '{"a":1,"b":"old-secret"}'

beforeEach(async () => {
  for (const id of await listLeases()) await tsctl('lease revoke', id)
  await tsctl('put k', initial)
})

const put = (flags: string, options: RunOptions = {}) =>
  tsctl('put k', ...flags.split(' '), options)

/** Runs `put` on a real connection. Before each transaction, another client may act. */
async function putWithRival(
  flags: string,
  rivals: (() => Promise<unknown>)[],
  clock = systemClock,
) {
  const calls: string[] = []
  const result = await put(`--dial-timeout=1m --command-timeout=1m ${flags}`, {
    clock,
    async connection(options, deps) {
      const connection = await connect(options, deps)
      const { kv, lease } = connection
      return {
        close: () => connection.close(),
        lease,
        kv: {
          range(...args: Parameters<typeof kv.range>) {
            calls.push('range')
            return kv.range(...args)
          },
          async txn(...args: Parameters<typeof kv.txn>) {
            calls.push('txn')
            await rivals.shift()?.()
            return kv.txn(...args)
          },
        },
      }
    },
  })
  return { ...result, calls }
}

const rivalPuts = (value: string) => () => tsctl.summary('put k', value)

test('the flags apply in their order, in one write', async () => {
  const version = Number(await read('version'))
  const flags = '--unset a --set a:=3 --set c:=1 --unset c --set note:="" --set note=x'
  const { code, shown } = await put(flags)
  expect([code, shown]).toEqual([0, 'OK\n'])
  expect(await read('value')).toBe('{"b":"old-secret","a":3,"note":"x"}')
  expect(await read('version')).toBe(`${version + 1}`)
})

test('if one flag is refused, none is written', async () => {
  expect(await tsctl.summary('put k --set a=2 --set c=3')).toBe(
    '1 | Error: nothing written: --set "c": there is no field "c"; to add the field, use --set c:=JSON',
  )
  expect(await read('value')).toBe(initial)
})

test('it writes even if nothing changes, and does not read standard input', async () => {
  const version = Number(await read('version'))
  const stdin = new Readable({ read: () => expect.unreachable('standard input was read') })
  expect((await put('--set a=1', { stdin })).code).toBe(0)
  expect(await read('version')).toBe(`${version + 1}`)
})

test('--unset of a missing field warns once, and --strict refuses it', async () => {
  const { code, stderr } = await putWithRival('--unset c', [rivalPuts(initial)])
  expect([code, stderr]).toEqual([0, '--unset "c": there is no such field\n'])
  const strict = await put('--set a=2 --unset c --strict --ttl 1h')
  expect([strict.code, strict.stderr]).toEqual([
    1,
    `${stderr}Error: --strict makes this an error; --strict=false accepts it\n`,
  ])
  expect([await read('value'), await listLeases()]).toEqual([initial, []])
})

test('--prev-kv and the formats print what they do for any put', async () => {
  expect(await tsctl.summary('put k --set a=2 --prev-kv')).toBe(`0 | OK\nk\n${initial}`)
  const { header } = JSON.parse((await put('--set a=3 -w json')).stdout)
  expect(`${header.revision}`).toBe(await read('modRevision'))
})

test('a missing key exits with 7, also if it is deleted before the write', async () => {
  const { code, stderr } = await putWithRival('--set a=2', [() => tsctl.summary('del k')])
  expect([code, stderr]).toEqual([7, 'Error: nothing written: "k" does not exist\n'])
  expect(await tsctl.summary('put k --set a:=2')).toMatch(/^7 .* does not exist$/)
})

test.each([
  ['plain text', /"k" is not a JSON object or list/],
  ['5', /"k" is not a JSON object or list/],
  ['', /"k" is not a JSON object or list/],
  ['{"a":1,}', /"k" is not a JSON object or list/],
  ['a: 1\n', /"k" is YAML.*; change it with `tsctl --endpoints \S+ edit k`/],
  ['{"a":1,"b":"\udcff"}', /is not text/],
])('the value %j is refused', async (value, message) => {
  await tsctl('put k', value)
  const { code, stderr } = await put('--set a=2')
  expect([code, stderr]).toEqual([1, expect.stringMatching(message)])
})

test('a Kubernetes object is refused as in edit', async () => {
  const key = '/registry/configmaps/default/app'
  await tsctl('put', key, jsonObject('v1 ConfigMap', 'app'))
  const refusal = await tsctl.summary('put', key, '--set', 'kind=Secret')
  expect(refusal).toMatch(/^1 .*kubectl edit configmap app/)
  expect(refusal).toBe(await tsctl.summary('edit', key))
})

test('a conflict is retried with the value that the transaction has read', async () => {
  const rivals = [rivalPuts('{"a":1,"b":2}'), rivalPuts('{"a":1,"b":3}')]
  const { code, calls } = await putWithRival('--set a=2 --ttl 1h', rivals)
  expect([code, calls]).toEqual([0, ['range', 'txn', 'txn', 'txn']])
  expect(await read('value')).toBe('{"a":2,"b":3}')
  expect(await listLeases()).toEqual([await read('lease')])
})

test('the retries end with --command-timeout', async () => {
  let skippedMs = 0
  const clock = { ...systemClock, now: () => systemClock.now() + skippedMs }
  async function slowRival() {
    await tsctl('put k', initial)
    skippedMs += 2 * 60_000
  }
  const rivals = [rivalPuts(initial), slowRival]
  const { code, stderr, calls } = await putWithRival('--set a=2 --ttl 1h', rivals, clock)
  expect(stderr).toMatch(/^Error: nothing written: other clients .* --command-timeout\n$/)
  expect([code, calls.length, await listLeases()]).toEqual([1, 3, []])
})

test('a false condition exits with 7, also if a rival has made it false', async () => {
  const revision = await read('modRevision')
  expect(await tsctl.summary('put k --set c=2 --if-rev 1')).toBe(
    await tsctl.summary('put k v --if-rev 1'),
  )
  expect((await put('--set a=2 --if-value {}')).code).toBe(7)
  expect((await putWithRival(`--set a=2 --if-rev ${revision}`, [rivalPuts(initial)])).code).toBe(7)
  expect((await putWithRival(`--set a=2 --if-value ${initial}`, [rivalPuts('{}')])).code).toBe(7)
  expect(await read('value')).toBe('{}')
})

test('a true condition writes, also if a rival has left it true', async () => {
  expect((await putWithRival(`--unset b --if-value ${initial}`, [rivalPuts(initial)])).code).toBe(0)
  expect((await put(`--set a=2 --if-rev ${await read('modRevision')}`)).code).toBe(0)
  expect(await read('value')).toBe('{"a":2}')
})

test('an unknown outcome is reported and not repeated, and the key keeps its new lease', async () => {
  await using proxy = await startDroppingProxy(server.endpoint)
  proxy.choose = (method) => (method === 'Txn' ? { what: 'response' } : undefined)
  const args = ['put', 'k', '--set=list[]:=1', '--ttl=1h', `--endpoints=${proxy.endpoint}`]
  const { code, stderr } = await run(args, { connection: 'real' })
  expect(code).not.toBe(0)
  expect(stderr).toContain('The request may have been applied.')
  expect(await read('value.list')).toBe('[1]')
  expect(await listLeases()).toEqual([await read('lease')])
})

test('the key keeps its lease, unless a flag decides the lease', async () => {
  const leaseAfter = async (flags: string): Promise<string> => {
    expect((await put(`--set a=2 ${flags}`.trim())).code).toBe(0)
    return read('lease')
  }
  const first = await leaseAfter('--ttl 1h')
  expect(await listLeases()).toEqual([first])
  expect([await leaseAfter(''), await leaseAfter('--ignore-lease')]).toEqual([first, first])
  expect(await leaseAfter('--ttl 1h')).not.toBe(first)
  expect(await leaseAfter(`--lease ${first}`)).toBe(first)
  expect(await leaseAfter('--ignore-lease=false')).toBe('')
  expect(await leaseAfter(`--lease ${first}`)).toBe(first)
  expect(await leaseAfter('--lease 0')).toBe('')
})

test('the key keeps a lease that a rival has given it', async () => {
  await putWithRival('--set a=2', [() => tsctl.summary('put k', initial, '--ttl', '1h')])
  expect([await read('value.a'), await listLeases()]).toEqual(['2', [await read('lease')]])
})

test('the lease of --ttl is revoked after a refusal', async () => {
  expect((await put('--ttl 1h --set c=1')).code).toBe(1)
  expect((await put('--ttl 1h --set a=2 --if-rev 1')).code).toBe(7)
  expect((await putWithRival('--ttl 1h --set a=2', [rivalPuts('text')])).code).toBe(1)
  expect(await listLeases()).toEqual([])
})

test('for a key without a lease, the transaction has a form that kine executes', async () => {
  await using proxy = await startDroppingProxy(server.endpoint)
  const requests: Buffer[] = []
  proxy.choose = (method, request) => void (method === 'Txn' && requests.push(request.subarray(5)))
  await tsctl('put k --set=a=2', { server: proxy })
  expect(findLacking('/etcdserverpb.KV/Txn', requests[0])).toBeUndefined()
  expect(isMisreadTxn(requests[0])).toBe(false)
})

test('the guards of a context apply', async () => {
  using contexts = await withContexts(`contexts:
  reading: {endpoints: [${server.endpoint}], readOnly: true}
  protecting: {endpoints: [${server.endpoint}], protect: [k]}\n`)
  const codeOf = async (flags: string) =>
    (await contexts.run(['put', 'k', ...flags.split(' ')], { connection: 'real' })).code
  expect(await codeOf('--context reading --set a=2')).toBe(7)
  expect(await codeOf('--context protecting --set a=2 --ttl 1h')).toBe(7)
  expect([await read('value'), await listLeases()]).toEqual([initial, []])
  expect(await codeOf('--context protecting --set a=2')).toBe(0)
})

test.each([
  ['', '--set b=new-secret'],
  ['', '--set a=1'],
  ['', '--unset b --ttl 1h'],
  [' --ttl 1h', '--set b=new-secret'],
  [' --ttl 1h', '--set b=new-secret --lease 0'],
])('after put%s, a terminal gets the undo of %s, and no value', async (setup, flags) => {
  await put(initial + setup)
  const lease = await read('lease')
  const env = { XDG_STATE_HOME: testDir() }
  const { shown } = await put(flags, { env, terminal: { columns: 200 } })
  expect(shown).toMatch(/^OK\nundo: tsctl .* rollback k .*\n$/)
  expect(shown).not.toContain('secret')
  const undo = shown.trim().split('undo: tsctl ')[1].split(' ')
  expect((await run([...undo, '--yes'], { env, connection: 'real' })).code).toBe(0)
  expect([await read('value'), await read('lease')]).toEqual([initial, lease])
})
