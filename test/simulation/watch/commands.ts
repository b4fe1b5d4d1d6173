// This module runs `watch`, `wait` and `make-mirror` as consumers, from their command lines.
import { connect } from '../../../src/connection/connect.js'
import type { Files } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { TxnRequest, TxnResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { isPut } from '../etcd-model/history.js'
import { encode } from '../etcd-model/messages.js'
import { runCommandLine } from '../mirror/operator/command-line.js'
import {
  type ConsumerDeps,
  prefix,
  reportMessage,
  type StartConsumer,
  watchedKeys,
  watchedRange,
} from './consumer.js'
import type { Ledger, Report } from './ledger.js'
import { channelsByHost } from './model-channel.js'

interface ProcessOptions {
  readonly ledger: Ledger
  readonly files?: Files
  /** Called if the command exits with 0. If it fails, it must say that events were lost. */
  onSuccess(): void
  /** Called when the command has printed a batch of a listing, before it can save its state. */
  onListed?(): void
}

/** Starts a command. Returns the function that ends it without a signal handler. */
function startProcess(deps: ConsumerDeps, args: string[], options: ProcessOptions): () => void {
  const { ledger, files, onSuccess } = options
  const { endpoint, close } = deps.createEndpoint(ledger, args.join(' '))
  let isAlive = true
  let isTold = false
  function print(text: string): void {
    for (const line of isAlive ? text.trimEnd().split('\n') : []) {
      if (line.startsWith('{')) reportResponse(options, line)
      else isTold = reportMessage(ledger, line) || isTold
    }
  }
  function onError(error: Error): void {
    const isCanceled = isTold && error.message === 'watch is canceled by the server'
    if (!isCanceled && !reportMessage(ledger, error.message)) deps.fail(`it failed: ${error.stack}`)
    ledger.isClosed = true
  }
  const argv = [...args, `--endpoints=${endpoint}`, '--command-timeout=1m']
  const parts = { clock: deps.clock, random: systemRandom, connect, print, files }
  runCommandLine(argv, { ...parts, onInterrupt: () => () => {} })
    .then(
      () => isAlive && onSuccess(),
      (error) => isAlive && onError(error),
    )
    .finally(close)
  return () => {
    isAlive = false
    close()
  }
}

function reportResponse({ ledger, onListed }: ProcessOptions, line: string): void {
  const { Header, Events } = JSON.parse(line)
  const decode = (text?: string) => text && Buffer.from(text, 'base64').toString()
  const reports = (Events ?? []).map(({ kv }) => {
    return { key: decode(kv.key), value: decode(kv.value), revision: kv.mod_revision }
  })
  if (Header.cluster_id === undefined) {
    ledger.reportListed(reports)
    onListed?.()
  } else if (reports.length > 0) ledger.reportEvents(reports)
}

/** Each run has a copy of the last one's files, because a killed run never releases its claim. */
let runCount = 0

async function copyState(previous: StateCopy | undefined, disk: Files): Promise<StateCopy> {
  const name = `state${++runCount}`
  const paths = [`/${name}`, `/.${name}.tsctl-origin`]
  for (const [index, file] of previous?.paths.entries() ?? []) {
    if (!(await previous.disk.exists(file))) continue
    await using handle = await disk.open(paths[index], 'create')
    await handle.write([await previous.disk.readFile(file)], 0)
  }
  return { disk, paths }
}

interface StateCopy {
  readonly disk: Files
  readonly paths: readonly string[]
}

/** `--only` and the keys vary with the seed. */
export const watchCommand =
  (flags: { initial: boolean; state: boolean }): StartConsumer =>
  (deps) => {
    const { random, clock } = deps
    const only = ([undefined, undefined, 'put', 'delete'] as const)[random(4)]
    const key = Buffer.from(watchedKeys[0])
    const range = random(5) > 0 ? watchedRange : { key, range_end: Buffer.alloc(0) }
    const ledger = deps.createLedger(range, only)
    const args = [
      ...['watch', `${range.key}`, '-w=json'],
      ...(range === watchedRange ? ['--prefix'] : []),
      ...(only ? [`--only=${only}`] : []),
      ...(flags.initial ? ['--initial'] : []),
    ]
    function check(): void {
      ledger.checkComplete()
      if (flags.initial && only === undefined) ledger.checkKeys()
    }
    if (!flags.state) {
      if (only === 'put' && random(2) > 0) args.push('--prev-kv')
      startProcess(deps, args, { ledger, onSuccess: () => deps.fail('it has exited with 0') })
      return { check }
    }
    let restart = (): void => {}
    async function run(previous?: StateCopy): Promise<void> {
      const { disk, paths } = await copyState(previous, new FakeFiles({ random }))
      const runAgain = (): void => {
        restart = () => {}
        clock.after(deps.isSettling() ? 0 : random(3000), () => void run({ disk, paths }))
      }
      let operationsLeft = Number.POSITIVE_INFINITY
      const kill = (): void => {
        operationsLeft = 0
        end()
        runAgain()
      }
      const files = freezeWhen(disk, () => {
        if (--operationsLeft === 0) {
          ledger.recordKill()
          kill()
        }
        return operationsLeft <= 0
      })
      // The process is killed before it saves the batch, or between its writes of the two files.
      const onListed = (): void => {
        if (deps.isSettling() || random(4) > 0) return
        operationsLeft = Math.min(operationsLeft, random(2) > 0 ? 1 : 2 + random(3))
      }
      const count = random(2) > 0 && !deps.isSettling() ? [`--count=${1 + random(4)}`] : []
      const line = [...args, ...count, `--state=${paths[0]}`]
      const end = startProcess(deps, line, { ledger, files, onSuccess: runAgain, onListed })
      // A first run that has saved nothing would begin at another revision.
      restart = async () => {
        if (ledger.isClosed || !(await disk.exists(paths[1]))) return
        if (random(3) === 0) operationsLeft = 1 + random(4)
        else kill()
      }
    }
    void run()
    return { check, restart: () => restart() }
  }

/** Returns files whose operations never finish once `isFrozen` has returned true for one. */
function freezeWhen<T extends object>(files: T, isFrozen: () => boolean): T {
  return new Proxy(files, {
    get(target, name) {
      const member = Reflect.get(target, name)
      if (typeof member !== 'function') return member
      return async (...args: unknown[]) => {
        if (isFrozen()) await new Promise(() => {})
        const result = await member.apply(target, args)
        return name === 'open' ? freezeWhen(result, isFrozen) : result
      }
    },
  })
}

/** Waits for an earlier value of a key, or for a number of keys. A restore may bring it back. */
export const waitCommand: StartConsumer = (deps) => {
  const { cluster, random } = deps
  const puts = cluster.history.between(watchedRange, 0, cluster.history.revision).filter(isPut)
  const put = random(3) > 0 ? puts.at(-1 - random(Math.min(puts.length, 8))) : undefined
  const range = put ? { key: Buffer.from(put.key), range_end: Buffer.alloc(0) } : watchedRange
  const count = put ? 1 : cluster.history.keysAt(range, cluster.history.revision).length + 1
  const goal = put ? [put.key, `--value=${put.value}`] : [prefix, '--prefix', `--count=${count}`]
  const start = { history: cluster.history, revision: cluster.history.revision }
  const isReachedAt = (revision: number, history = cluster.history): boolean =>
    history.keysAt(range, revision).filter((it) => it === (put ?? it)).length >= count
  const wasReached = (history: typeof cluster.history, from: number): boolean =>
    Array.from({ length: history.revision - from + 1 }).some((_, i) =>
      isReachedAt(from + i, history),
    )
  const ledger = deps.createLedger(range)
  function onSuccess(): void {
    const isRestored = cluster.history !== start.history
    if (
      !wasReached(start.history, start.revision) &&
      !(isRestored && wasReached(cluster.history, 1))
    )
      ledger.reportMismatch(`it has succeeded, although ${goal.join(' ')} never held`)
    ledger.isClosed = true
  }
  startProcess(deps, ['wait', ...goal, '--timeout=0'], { ledger, onSuccess })
  return {
    check() {
      if (isReachedAt(cluster.history.revision))
        ledger.reportMismatch(`it waits for ${goal.join(' ')}`)
    },
  }
}

export const makeMirrorCommand: StartConsumer = (deps) => {
  const ledger = deps.createLedger(watchedRange)
  const header = deps.cluster.header(0)
  channelsByHost.set('destination', {
    async unary(path, request) {
      const operations = path.endsWith('/Txn') ? TxnRequest.decode(request).success : []
      const reports = operations.map(({ request_put: put, request_delete_range }): Report => {
        return { key: `${(put ?? request_delete_range)?.key}`, value: put?.value.toString() }
      })
      if (ledger.hasWatched) ledger.reportEvents(reports)
      else ledger.reportListed(reports)
      return encode(TxnResponse, { header, succeeded: true })
    },
    async close() {},
  })
  const args = ['make-mirror', 'destination:2379', `--prefix=${prefix}`]
  startProcess(deps, args, { ledger, onSuccess: () => deps.fail('it has exited with 0') })
  return { check: () => ledger.checkComplete() }
}
