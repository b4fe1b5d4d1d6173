// `watch` prints events directly from their protobuf bytes. These tests check that the output
// equals that of the decoded events, and that it is streamed.
import { Writable } from 'node:stream'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { formatNames } from '../../../../src/cli/output/format-traits.js'
import type { WatchCreate, WatchOptions } from '../../../../src/connection/connection.js'
import { Subscription } from '../../../../src/connection/watch/stream/subscription.js'
import { Event } from '../../../../src/protocol/etcd/gen/kv.js'
import { WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { decodeLazyWatchResponse } from '../../../../src/protocol/etcd/watch-response.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { loadFormat } from '../../output/planned.js'

const unit = fc.constantFrom(...'ab "\\|\n\t\x1b宽é\u200b')
const data = fc.oneof(
  fc.uint8Array({ maxLength: 8 }).map((bytes) => Buffer.from(bytes)),
  fc.string({ unit, maxLength: 8 }).map((text) => Buffer.from(text)),
  fc.nat(200).map((length) => Buffer.from(`{"a":"${'x'.repeat(length)}"}`)),
)
const revision = fc.oneof(fc.nat(300), fc.maxSafeNat()).map(String)
const keyValue = fc.record({
  key: data,
  create_revision: revision,
  mod_revision: revision,
  version: revision,
  value: data,
  lease: fc
    .oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
    .map(String),
})
const event = fc.record({
  // A newer server may send the type 2.
  type: fc.constantFrom(0, 0, 1, 1, 2),
  kv: fc.option(keyValue, { nil: undefined, freq: 10 }),
  prev_kv: fc.option(keyValue, { nil: undefined, freq: 2 }),
})
/** A response without events is a progress notification. */
const response = fc
  .record({ header: fc.record({ revision }), events: fc.array(event, { maxLength: 5 }) })
  .map((fields) => WatchResponse.fromPartial(fields))

/** Returns a response as the connection delivers it, after it has arrived in fragments. */
async function receive(whole: WatchResponse, eventsPerFragment: number): Promise<WatchResponse> {
  const observer = { onEnd() {}, onRead() {} }
  const subscription = new Subscription({ key: Buffer.alloc(0) }, { sizeBytes: 0 }, observer)
  const remaining = [...whole.events]
  do {
    const events = remaining.splice(0, eventsPerFragment)
    const message = WatchResponse.encode({ ...whole, events, fragment: remaining.length > 0 })
    subscription.push(decodeLazyWatchResponse(Buffer.from(message.finish())), 0)
  } while (remaining.length > 0)
  return (await subscription.next()).response
}

/** Returns a connection whose watches yield these responses, undecoded if the command allows it. */
const connectionWith =
  (responses: Iterable<WatchResponse>, eventsPerFragment = Infinity) =>
  () => ({
    async *watch(_: WatchCreate, { decodesLate }: WatchOptions) {
      for (const whole of responses) yield decodesLate ? receive(whole, eventsPerFragment) : whole
    },
  })

const variants: readonly { flags: string; terminal?: RunOptions['terminal'] }[] = [
  ...formatNames.map((name) => ({ flags: `-w ${name}` })),
  { flags: '--hex' },
  { flags: '--decode' },
  { flags: '--diff' },
  { flags: '--where event=PUT' },
  { flags: '--columns key,value.a,size' },
  { flags: '-w table --hex' },
  { flags: '-w table', terminal: { columns: 100 } },
]

test.each(variants)('prints encoded events like decoded ones: %j', async ({ flags, terminal }) => {
  const argv = ['watch', 'k', '--prev-kv', ...flags.split(' ')]
  const print = async (connection: RunOptions['connection']) => {
    const { shown, stdout } = await run(argv, { connection, terminal })
    expect(shown).toContain('watch is canceled by the server')
    return [stdout.toString('latin1'), shown]
  }
  const responses = fc.array(response, { minLength: 4, maxLength: 6 })
  const property = fc.asyncProperty(
    responses,
    fc.integer({ min: 1, max: 5 }),
    async (all, size) => {
      const decoded = await print(() => ({ watch: () => all }))
      expect(await print(connectionWith(all, size))).toEqual(decoded)
    },
  )
  await fc.assert(property, { numRuns: repetitions({ always: 3, all: 200 }) })
})

const putOf = (key: string, valueBytes: number): Event =>
  Event.fromPartial({ kv: { key: Buffer.from(key), value: Buffer.alloc(valueBytes, key) } })

const responseOf = (events: Event[]): WatchResponse => WatchResponse.fromPartial({ events })

async function printAtOnce(name: string, whole: WatchResponse): Promise<string> {
  const format = await loadFormat(name, { hex: false, tableStyle: 'ascii', color: false })
  return format.print({ kind: 'watch', response: whole, withPrevious: false }).stdout.toString()
}

/** A reader that takes the data of a write only in a later turn of the event loop. */
class SlowReader extends Writable {
  text = ''
  /** The memory that the writes were views of. */
  readonly #buffers = new Set<ArrayBufferLike>()

  get bufferBytes(): number {
    return [...this.#buffers].reduce((sum, { byteLength }) => sum + byteLength, 0)
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#buffers.add(chunk.buffer)
    setImmediate(() => {
      this.text += chunk.toString()
      done()
    })
  }
}

describe.each(['simple', 'json', 'table'])('-w %s', (name) => {
  test('memory stays flat behind a slow reader', async () => {
    const whole = responseOf(Array.from({ length: 2000 }, (_, index) => putOf(`k${index}`, 1000)))
    const expected = await printAtOnce(name, whole)
    const stdout = new SlowReader()
    const readAtEachRequest: number[] = []
    function* responses() {
      for (let count = 0; count < 2; count++) {
        readAtEachRequest.push(stdout.text.length / expected.length)
        yield whole
      }
    }
    await run(['watch', 'k', '-w', name], { connection: connectionWith(responses()), stdout })
    expect(stdout.text === expected.repeat(2)).toBe(true)
    expect(readAtEachRequest).toEqual([0, 1])
    expect(stdout.bufferBytes).toBeLessThan(expected.length)
  })

  test('prints events that are larger than a chunk', async () => {
    const events = [1, 300_000, 0, 130_000, 131_000].map((size) => putOf('k', size))
    const whole = responseOf([...events, { ...putOf('k', 1), prev_kv: putOf('k', 600_000).kv }])
    const argv = ['watch', 'k', '-w', name]
    const { stdout } = await run(argv, { connection: connectionWith([whole]) })
    expect(stdout.toString() === (await printAtOnce(name, whole))).toBe(true)
  })
})

test('the watches of an interactive session print whole responses in turn', async () => {
  const eventsOf = (key: string) => Array.from({ length: 4 }, () => putOf(key, 100_000))
  const watch = async function* ({ key }: WatchCreate) {
    yield receive(responseOf(eventsOf(key.toString())), Infinity)
  }
  const stdout = new SlowReader()
  await run(['watch', '-i'], { connection: () => ({ watch }), stdin: 'watch a\nwatch b\n', stdout })
  const both = responseOf([...eventsOf('a'), ...eventsOf('b')])
  expect(stdout.text === (await printAtOnce('simple', both))).toBe(true)
})
