// Tests what running commands do when they reconnect to a restored cluster. A second server with
// the same ID stands for it, and has already passed the revision of the first.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

/** Each line of a history is one transaction, such as `put a 1 + del b`. */
async function apply({ endpoint }: { endpoint: string }, history: readonly string[]) {
  for (const line of history) {
    const operations = line.split(' + ').flatMap((operation) => ['--then', operation])
    const args = [`--endpoints=${endpoint}`, 'txn', ...operations]
    expect((await run(args, { connection: 'real' })).code).toBe(0)
  }
}

/** A command prints nothing when its watch is created, so its connection reports that. */
function observeWatches() {
  let onCreated = (): void => {}
  const created = new Promise<void>((resolve) => {
    onCreated = resolve
  })
  async function connectAndObserve(...args: Parameters<typeof connect>) {
    const connection = await connect(...args)
    const { watch } = connection
    async function* observe(...params: Parameters<typeof watch>) {
      for await (const response of watch(...params)) {
        onCreated()
        yield response
      }
    }
    return Object.assign(connection, { watch: observe })
  }
  return { created, connect: connectAndObserve }
}

async function startHistories(lost: readonly string[], restored: readonly string[]) {
  const first = await startEmbedded({ storage: 'memory' })
  const second = await startEmbedded({ storage: 'memory' })
  await apply(first, lost)
  await apply(second, restored)
  const target = { host: '127.0.0.1', port: first.port }
  const proxy = await startCuttingProxy({ target })
  const observer = observeWatches()
  return {
    first,
    second,
    start: (...args: string[]) =>
      liveRun([`--endpoints=127.0.0.1:${proxy.port}`, ...args], {}, { connect: observer.connect }),
    watchCreated: observer.created,
    restore(): void {
      target.port = second.port
      proxy.cut()
    },
    async [Symbol.asyncDispose]() {
      for (const it of [proxy, first, second]) await it[Symbol.asyncDispose]()
    },
  }
}

test.each([
  [[], 5, 'PUT\na\nnew\n'],
  [['--only=put'], 0, 'PUT\na\nnew\nPUT\na\nold\n'],
])('--initial %j notices the restore after only its listing', async (flags, ...expected) => {
  await using cluster = await startHistories(['put a old', 'put a new'], ['put a old', 'put x 1'])
  const watch = cluster.start('watch', 'a', 'c', '--initial', '--count=2', ...flags)
  await watch.waitForOutput(/new/)
  cluster.restore()
  expect([await watch.code, watch.stdout()]).toEqual(expected)
  expect(watch.stderr()).toContain('the cluster was restored')
})

test.each([
  ['its first run', ''],
  ['a later run', '2\n'],
])('--state in %s exits with 5, and so does the next run', async (_name, saved) => {
  await using cluster = await startHistories(['put a old'], ['put a old', 'put x 1'])
  await using dir = temporaryDir()
  await writeFile(dir.file('state'), saved)
  const watch = cluster.start('watch', 'a', '--state', dir.file('state'))
  await cluster.watchCreated
  await apply(cluster.first, ['put a new'])
  await watch.waitForOutput(/new/)
  cluster.restore()
  expect([await watch.code, watch.stderr()]).toEqual([5, expect.stringContaining('restored')])
  const next = cluster.start('watch', 'a', '--state', dir.file('state'))
  expect([await next.code, next.stderr()]).toEqual([5, expect.stringContaining('restored')])
})

test('make-mirror fails although it has seen only its listing', async () => {
  await using cluster = await startHistories(['put a old', 'put a new'], ['put a old', 'put x 1'])
  await using destination = await startEmbedded({ storage: 'memory' })
  const mirror = cluster.start('make-mirror', destination.endpoint, '--prefix=a')
  const args = [`--endpoints=${destination.endpoint}`, 'wait', 'a', '--timeout=0']
  expect((await run(args, { connection: 'real' })).code).toBe(0)
  cluster.restore()
  expect([await mirror.code, mirror.stderr()]).toEqual([1, expect.stringContaining('restored')])
})

test.each([
  ['at its next revision', '4'],
  ['later', '5'],
])('--only put lists an older value although the history was compacted %s', async (_name, at) => {
  const restored = ['put a old', 'put x 1', 'put x 2', 'put x 3']
  await using cluster = await startHistories(['put a old', 'put a new'], restored)
  await run([`--endpoints=${cluster.second.endpoint}`, 'compaction', at], { connection: 'real' })
  const watch = cluster.start('watch', 'a', 'c', '--initial', '--only=put', '--count=2')
  await watch.waitForOutput(/new/)
  cluster.restore()
  expect([await watch.code, watch.stdout()]).toEqual([0, 'PUT\na\nnew\nPUT\na\nold\n'])
})

const move = 'put b done + del a'
/** etcd rejects a put and a deletion of one key, unless the deletion has an open end. */
const undonePut = 'put b done + del b --from-key'

test.each([
  ['a lost move is a restore', move, ['put 0 1', 'put 0 2', 'put 0 3'], 5],
  ['a move that is still there is none', move, ['put a todo', move, 'put 0 3'], 0],
  ['a lost undone put is a restore', undonePut, ['put a todo', 'put 0 2', 'put 0 3'], 5],
  ['an undone put that is still there is none', undonePut, ['put a todo', undonePut], 0],
])('after a reconnect, %s', async (_name, transaction, restored, code) => {
  await using cluster = await startHistories(['put a todo'], [...restored, 'put a later'])
  const watch = cluster.start('watch', 'a', 'c', '--initial', '--count=4')
  await watch.waitForOutput(/todo/)
  await apply(cluster.first, [transaction])
  await watch.waitForOutput(/DELETE/)
  cluster.restore()
  expect(await watch.code).toBe(code)
  expect(watch.shown()).toMatch(code === 0 ? /a\nlater\n$/ : /was restored/)
})
