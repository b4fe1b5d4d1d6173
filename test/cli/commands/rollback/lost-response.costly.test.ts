// Tests plans behind a proxy that loses a request or a response. The printed undo must restore
// every key that the plan changed, and nothing that another client wrote.
import { beforeEach, expect, test } from 'vitest'
import { TxnRequest } from '../../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { type Run, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type Drop, startDroppingProxy } from '../../../support/network/dropping-proxy.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { withMember } from '../../../support/servers/cluster.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const proxy = suiteResource(() => startDroppingProxy(server.endpoint))
const folder = suiteDir()

const tsctl = createTsctl({ server })

const throughProxy = (args: readonly string[]): Promise<Run> =>
  run(['--endpoints', proxy.endpoint, ...args, '--yes'], {
    connection: 'real',
    env: { XDG_STATE_HOME: folder },
    terminal: { columns: 200 },
  })

async function undo({ stderr }: Run, code = 0): Promise<void> {
  const [, args] = /undo: tsctl --endpoints \S+ (.*)$/m.exec(stderr) ?? []
  if (args === undefined) return
  const line = ['--endpoints', server.endpoint, ...args.split(' '), '--yes']
  const result = await run(line, { connection: 'real' })
  expect(result.code, result.stderr).toBe(code)
}

const dump = (): Promise<string> => tsctl.ok("get '' --prefix")

const putsOf = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, index) => ({
    request_put: {
      key: Buffer.from(`${prefix}/${100 + index}`),
      value: Buffer.from(`value of ${prefix}`),
    },
  }))

beforeEach(() =>
  withMember(server, async ({ kv }) => {
    await kv.deleteRange({ key: openEnd, range_end: openEnd })
    const puts = [...putsOf('one', 1), ...putsOf('many', 130), ...putsOf('old', 130)]
    while (puts.length > 0) await kv.txn({ success: puts.splice(0, 128) })
  }),
)

/** The message of a gRPC request follows a header of five bytes. */
const isWrite = (method: string, request: Buffer): boolean =>
  method === 'Txn' &&
  TxnRequest.decode(request.subarray(5)).success.some(({ request_range }) => !request_range)

/** Every write is lost once, and so is every read whose position is a multiple of this. */
const readStride = repetitions({ always: 12, all: 1 })

test.each(['request', 'response'] as const)(
  'a plan is undone completely, whichever %s is lost',
  async (what) => {
    await tsctl.ok('put one/000 new')
    const before = await dump()
    /** For each call of the latest run, whether it writes. */
    let calls = [false]
    for (let lostCall = 1; lostCall <= calls.length; lostCall++) {
      if (!calls[lostCall - 1] && (lostCall - 1) % readStride !== 0) continue
      calls = []
      proxy.choose = (method, request) =>
        calls.push(isWrite(method, request)) === lostCall ? { what } : undefined
      // The first transaction creates, replaces and deletes keys. The second only deletes.
      const result = await throughProxy(['copy', 'one', 'old', '--prune'])
      expect(result.shown, `call ${lostCall}`).toContain('2 written, 129 deleted')
      await undo(result)
      expect(await dump(), `call ${lostCall}`).toBe(before)
    }
  },
)

/** Applies `drop` to the first `times` transactions that name `key`, except for reads of it. */
function dropWritesOf(key: string, drop: Drop, times = 1): void {
  let remaining = times
  // A write names its key twice: in the comparison and in the operation.
  proxy.choose = (method, request) =>
    method === 'Txn' && request.indexOf(key) < request.lastIndexOf(key) && remaining-- > 0
      ? drop
      : undefined
}

const copies = [
  ['new', 'response', 0],
  ['old', 'request', 7],
  ['old', 'response', 0],
  ['new', 'request', 7],
] as const

test.each(repetitions({ always: copies.slice(0, 2), all: [...copies] }))(
  'the undo of a copy to %s keeps what another client wrote after a lost %s',
  async (prefix, what, code) => {
    const before = await dump()
    const key = `${prefix}/228`
    dropWritesOf(key, { what, meanwhile: () => tsctl.ok('put', key, 'theirs') })
    const result = await throughProxy(['copy', 'many', prefix])
    expect(result.code, result.stderr).toBe(code)
    // After a lost response, the copy has written the key, and the undo cannot revert that.
    await undo(result, what === 'response' ? 7 : 0)
    expect(await tsctl.ok('get', key)).toBe(`${key}\ntheirs\n`)
    await tsctl.ok(prefix === 'old' ? ['put', key, 'value of old'] : ['del', key])
    expect(await dump()).toBe(before)
  },
)

test.each(['none', 'another'])(
  'a key with the planned value and a foreign lease is a conflict, if the planned lease is %s',
  async (planned) => {
    const grant = async () => (await tsctl.ok('lease grant 600')).split(' ')[1] ?? ''
    await tsctl.ok('put from/leader me', ...(planned === 'none' ? [] : ['--lease', await grant()]))
    const theirs = ['put', 'to/leader', 'me', '--lease', await grant()]
    dropWritesOf('to/leader', { what: 'request', meanwhile: () => tsctl.ok(theirs) })
    const result = await throughProxy(['copy', 'from', 'to', '--leases', 'keep'])
    expect(result.code, result.stderr).toBe(7)
    await undo(result)
    expect(await tsctl.ok('get to/leader')).toBe('to/leader\nme\n')
  },
)

test('the undo is called incomplete if the revision of a lost deletion is compacted', async () => {
  const compact = async () => {
    const { header } = JSON.parse(await tsctl.ok('put other 1 -w json'))
    await tsctl.ok('compaction', String(header.revision))
  }
  dropWritesOf('old/229', { what: 'response', meanwhile: compact })
  const { shown } = await throughProxy(['copy', 'one', 'old', '--prune'])
  expect(shown).toContain('1 written, 129 deleted')
  expect(shown).toContain(
    '2 keys may have been changed, and the undo command would not revert that; check by hand: old/228, old/229',
  )
})

test('the undo is called incomplete if no attempt gets a response', async () => {
  dropWritesOf('new/100', { what: 'response' }, Number.POSITIVE_INFINITY)
  const { code, stderr } = await throughProxy(['copy', 'one', 'new'])
  expect(code).toBe(1)
  expect(stderr).toContain(
    '1 key may have been changed, and the undo command would not revert that; check by hand: new/100',
  )
})

test('a single write without a response is reported as possibly applied', async () => {
  proxy.choose = (method) => (method === 'Put' ? { what: 'response' } : undefined)
  const args = ['--endpoints', proxy.endpoint, 'put', 'new/100', 'value']
  const { stderr } = await run(args, { connection: 'real' })
  expect(stderr).toMatch(/^The request may have been applied\. .*\nError: /m)
})

test('a script is told that a plan without a response may have been applied', async () => {
  dropWritesOf('new/100', { what: 'response' }, Number.POSITIVE_INFINITY)
  const args = ['--endpoints', proxy.endpoint, 'copy', 'one', 'new']
  const { stderr } = await run(args, { connection: 'real' })
  expect(stderr).toMatch(/^some changes may have been applied; run the command again .*\nError: /m)
  expect(await tsctl.ok('copy one new')).toBe('nothing to change\n')
})
