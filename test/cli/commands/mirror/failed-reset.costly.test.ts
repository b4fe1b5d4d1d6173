// Tests what a `mirror reset` that fails leaves behind.
import { expect, test } from 'vitest'
import { type Connection, connect } from '../../../../src/connection/connect.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { startMirroredServers } from '../../../support/servers/mirrored-servers.js'

const positionKey = '/.tsctl/mirror//app'

/** Lets `intercept` send each transaction that compares `key`. */
function intercepting(
  key: string,
  intercept: (send: () => Promise<unknown>) => Promise<unknown>,
): RunOptions {
  return {
    async connection(options, deps) {
      const real = await connect(options, deps)
      const txn = (...args: Parameters<Connection['kv']['txn']>) => {
        const send = () => real.kv.txn(...args)
        return args[0].compare?.some((each) => `${each.key}` === key) ? intercept(send) : send()
      }
      return { ...real, kv: Object.assign(Object.create(real.kv), { txn }) }
    },
  }
}

async function startMirror(...args: Parameters<typeof startMirroredServers>) {
  const servers = await startMirroredServers(...args)
  const { source, destination, mirror } = servers
  await source.put('/app/a')
  await mirror('reset /app')
  const readPosition = async () => {
    const position = JSON.parse((await destination.read(positionKey))[positionKey] ?? '')
    return { ...position, writeId: undefined, writeRevision: undefined }
  }
  /** Another client writes `key` directly before each transaction that compares `comparedKey`. */
  const competingFor = (key: string, comparedKey = key): RunOptions =>
    intercepting(comparedKey, async (send) => {
      await destination.put(key, 'live')
      return send()
    })
  return { ...servers, readPosition, competingFor }
}

test('a promoted copy stays promoted if the reset skips all of its changes', async () => {
  const { destination, mirror, readPosition, competingFor } = await startMirror()
  await mirror('promote /app --force')
  await destination.put('/app/live')
  const before = await readPosition()
  const output = await mirror('reset /app --yes', competingFor('/app/live'))
  expect(output).toMatch(/^7 0 written, 0 deleted\nError: 1 key was modified concurrently.*\n$/)
  expect(await readPosition()).toEqual(before)
})

test('a reset without changes that fails its verification still shows the foreign write', async () => {
  const { mirror, readPosition, competingFor } = await startMirror()
  const before = await readPosition()
  expect(await mirror('reset /app', competingFor('/app/live', positionKey))).toMatch(/^7 /)
  expect(await readPosition()).toEqual(before)
  expect(await mirror('status --max-lag 1h')).toMatch(/^1 .*another client has changed/s)
})

test('a first reset that changes no key leaves no mirror', async () => {
  const { source, destination, mirror, competingFor } = await startMirror()
  await source.put('/new/a')
  expect(await mirror('reset /new', competingFor('/new/a'))).toMatch(/^7 /)
  expect(Object.keys(await destination.read('/.tsctl/'))).toEqual([positionKey])
})

test('a reset that has changed a key says that the mirror is stopped and incomplete', async () => {
  const { source, mirror, competingFor } = await startMirror()
  await source.put('/app/b')
  await source.put('/app/c')
  expect(await mirror('reset /app', competingFor('/app/c'))).toMatch(/^7 1 written.*now stopped/s)
  expect(await mirror('status')).toMatch(/^1 .*keep the copy although it is incomplete/s)
})

test('a write that may still arrive keeps the mirror stopped', async () => {
  const { source, mirror, readPosition } = await startMirror()
  await source.put('/app/b')
  const timeout = Object.assign(new EtcdError('timeout'), { isOutcomeUnknown: true })
  const unanswered = intercepting('/app/b', () => Promise.reject(timeout))
  expect(await mirror('reset /app', unanswered)).toMatch(/^1 .*is now stopped/s)
  expect(await readPosition()).toMatchObject({ state: 'stopped', partial: true })
})

test.each(['--dry-run', '--yes'])('reset %s names a value that is too large', async (flag) => {
  const { source, destination, mirror } = await startMirror({ maxRequestBytes: 5000 })
  await source.put('/app/fits', 'x'.repeat(4000))
  await source.put('/app/large', 'x'.repeat(5000))
  const before = await destination.read('')
  expect(await mirror(`reset /app ${flag}`)).toMatch(
    /^1 .*nothing written: the key "\/app\/large"/s,
  )
  expect(await destination.read('')).toEqual(before)
  await source.deletePrefix('/app/large')
  expect(await mirror(`reset /app ${flag}`)).toMatch(/^0 /)
})

test('the reset of a promoted copy asks one question, also if no key changes', async () => {
  const { destination, mirror, readPosition } = await startMirror()
  await mirror('promote /app')
  const typing = (stdin: string) => ({ terminal: { columns: 200 }, stdin })
  expect(await mirror('reset /app', typing('n\n'))).toMatch(/^7 This will discard/)
  expect(await readPosition()).toMatchObject({ state: 'promoted' })
  await destination.put('/app/live')
  const output = await mirror('reset /app', typing('y\nn\n'))
  expect(output).toMatch(/^0 .*This will discard .*`mirror promote`, and delete 1 key/s)
  expect(output.match(/Continue\?/g)).toHaveLength(1)
})
