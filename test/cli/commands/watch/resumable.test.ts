// Tests the stateful options of `watch`: listing existing keys first (--initial), resuming where an
// earlier run ended (--state), and exiting by itself (--count, --timeout).
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { type Connection, connect } from '../../../../src/connection/connect.js'
import type { WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { longTimeoutEnv, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd({ endpoints: server.endpoint, timeout: '60s' }))
const dir = suiteDir()

const tsctl = createTsctl({ server })

/**
 * Writes repeatedly until the command exits, because the test cannot know when the watch has
 * started.
 */
async function whileRunning<T>(
  running: Promise<T>,
  write: (value: string) => Promise<unknown>,
): Promise<T> {
  let isRunning = true
  const ended = running.finally(() => {
    isRunning = false
  })
  for (let i = 0; isRunning; i++) await write(String(i))
  return await ended
}

/** Runs a watch whose --timeout expires as soon as it has handled the server's first response. */
const watchUntilTimeout = (...args: string[]) => watchUntil(() => true, ...args)

async function watchUntil(isLast: (response: WatchResponse) => boolean, ...args: string[]) {
  const clock = createManualClock()
  const { code, shown } = await run(['watch', ...args, '--timeout', '1s'], {
    env: { ...longTimeoutEnv, ETCDCTL_ENDPOINTS: server.endpoint },
    clock,
    async connection(options, deps) {
      const real = await connect(options, deps)
      async function* watch(...params: Parameters<Connection['watch']>) {
        for await (const response of real.watch(...params)) {
          yield response
          if (isLast(response)) clock.advance(1000)
        }
      }
      return { ...real, watch }
    },
  })
  return { code, shown }
}

interface Row {
  event: string
  key: string
  value?: string
  modRevision: number
}

const parseRows = (output: string): Row[] => {
  expect(output).toMatch(/^0 /)
  return output
    .slice('0 | '.length)
    .split('\n')
    .map((line) => JSON.parse(line))
}

/** There is no other writer, so a gap in the revisions means that an event was missed. */
function expectWithoutGap(revisions: readonly number[]): void {
  const [first = 0] = revisions
  expect(revisions).toEqual(revisions.map((_, index) => first + index))
}

test('--initial lists the existing keys first and misses no later change', async () => {
  await etcd.put('a/1', 'x')
  await etcd.put('a/2', 'x')
  const watching = tsctl.summary('watch a/ --prefix --initial --count 20 -w jsonl')
  const seen = parseRows(await whileRunning(watching, (value) => etcd.put('a/1', value)))
  expect(seen.slice(0, 2).map(({ key }) => key)).toEqual(['a/1', 'a/2'])
  // Of the two initial keys, a/1 was changed last.
  expectWithoutGap(seen.filter(({ key }) => key === 'a/1').map(({ modRevision }) => modRevision))
})

test('--state resumes after the last handled change', async () => {
  const state = path.join(dir, 'state')
  const args = ['watch', 's', '--state', state, '--initial', '--count', '20', '-w', 'jsonl']
  await etcd.put('s', 'before')
  const seen: Row[] = []
  for (let run = 0; run < 3; run++) {
    const watching = tsctl.summary(args)
    seen.push(...parseRows(await whileRunning(watching, (value) => etcd.put('s', value))))
  }
  expectWithoutGap(seen.map(({ modRevision }) => modRevision))
})

test('--only filters events, and --timeout fails only if --count is not reached', async () => {
  const watching = tsctl.summary('watch o --only delete --count 1')
  const seen = whileRunning(watching, async (value) => {
    await etcd.put('o', value)
    await etcd.delete('o')
  })
  expect(await seen).toMatch(/^0 \| DELETE\no/)
  expect(await watchUntilTimeout('never', '--count', '2')).toEqual({
    code: 7,
    shown: 'Error: only 0 of 2 changes arrived\n',
  })
  expect(await watchUntilTimeout('never')).toEqual({ code: 0, shown: '' })
})

test.each([['--count', '1'], ['--timeout', '60s'], []])(
  'a watch that the server cancels fails, with the flags %s %s',
  async (...endFlags) => {
    for (const value of ['1', '2', '3']) await etcd.put('gone', value)
    const { header } = JSON.parse((await tsctl.summary('get gone -w json')).slice('0 | '.length))
    await tsctl('compaction', String(header.revision))
    expect(await tsctl.summary('watch gone --rev 1', ...endFlags)).toBe(
      '5 | Error: watch is canceled by the server',
    )
  },
)

test('--initial loses no change between the listing and the watch', async () => {
  const key = (i: number): string => `i/${(i * 7) % 40}`
  for (let i = 0; i < 40; i++) await etcd.put(key(i), 'before')
  const args = ['watch', 'i/', '--prefix', '--initial', '--count', '160', '-w', 'jsonl']
  const store = new Map<string, string>()
  const watching = tsctl.summary(args)
  const seen = parseRows(
    await whileRunning(watching, (value) =>
      Number(value) % 3 === 0
        ? etcd.delete(key(Number(value)))
        : etcd.put(key(Number(value)), value),
    ),
  )
  for (const { event, key: one, value = '' } of seen) {
    if (event.toLowerCase() === 'delete') store.delete(one)
    else store.set(one, value)
  }
  const revision = seen.at(-1)?.modRevision ?? 0
  const now = await tsctl.summary('get i/ --prefix --rev', String(revision), '-w', 'jsonl')
  expect(Object.fromEntries(store)).toEqual(
    Object.fromEntries(parseRows(now).map(({ key: one, value }) => [one, value])),
  )
})

describe('--initial with --count and --state', () => {
  const keys = ['l/a', 'l/b', 'l/c', 'l/d', 'l/e']
  const watch = async (state: string, more: readonly string[] = []): Promise<string[]> => {
    const args = ['watch', 'l/', '--prefix', '--initial', '--state', state, '-w', 'jsonl', ...more]
    return parseRows(await tsctl.summary(args)).map(({ key, value }) => `${key}=${value}`)
  }
  const countTwo = ['--count', '2']
  const compact = async (): Promise<void> => {
    const { header } = JSON.parse((await tsctl.summary('get l/a -w json')).slice('0 | '.length))
    expect(await tsctl.summary('compaction', String(header.revision))).toMatch(/^0 /)
  }
  beforeEach(async () => {
    await etcd.deletePrefix('l/')
    for (const key of keys) await etcd.put(key, '1')
  })

  test('resumes in the middle of the initial listing', async () => {
    const state = path.join(dir, 'within')
    expect(await watch(state, countTwo)).toEqual(['l/a=1', 'l/b=1'])
    await etcd.put('l/a', '2')
    await etcd.put('l/d', '2')
    // The listing continues at its original revision, and later changes follow it.
    expect(await watch(state, countTwo)).toEqual(['l/c=1', 'l/d=1'])
    expect(await watch(state, countTwo)).toEqual(['l/e=1', 'l/a=2'])
    expect(await watch(state, ['--count', '1'])).toEqual(['l/d=2'])
  })

  test('restarts the listing if its revision was compacted', async () => {
    const state = path.join(dir, 'compacted')
    await watch(state, countTwo)
    await etcd.put('l/c', '2')
    await compact()
    expect(await watch(state, ['--count', '5'])).toEqual(
      keys.map((key) => `${key}=${key === 'l/c' ? 2 : 1}`),
    )
  })

  test.each([
    ['during', '2'],
    ['after', '5'],
  ])('fails for a compacted deletion if the last run ended %s the listing', async (name, count) => {
    const state = path.join(dir, `deleted-${name}`)
    await watch(state, ['--count', count])
    await etcd.delete('l/a')
    await etcd.put('l/b', '2')
    await compact()
    expect(
      await tsctl.summary('watch l/ --prefix --initial --state', state, '--count', '1'),
    ).toMatch(/^5 .*keys that were deleted in the meantime cannot be reported$/s)
  })

  test('resumes in the middle of the list of keys that changed before a compaction', async () => {
    const state = path.join(dir, 'caught-up')
    await watch(state, ['--count', '5'])
    for (const key of keys) if (key !== 'l/b') await etcd.put(key, '2')
    await etcd.put('other', '')
    await compact()
    expect(await watch(state, countTwo)).toEqual(['l/a=2', 'l/c=2'])
    expect(await watch(state, countTwo)).toEqual(['l/d=2', 'l/e=2'])
  })

  test('finishes a listing of a single key and then continues with changes', async () => {
    const state = path.join(dir, 'single')
    const args = ['watch', 'l/a', '--initial', '--state', state, '--count', '1', '-w', 'jsonl']
    expect(parseRows(await tsctl.summary(args))).toMatchObject([{ value: '1' }])
    await etcd.put('l/a', '2')
    expect(parseRows(await tsctl.summary(args))).toMatchObject([{ value: '2' }])
  })
})

test('--count can end a run between the keys of one transaction without losing any', async () => {
  const state = path.join(dir, 'between')
  const all = ['t/a', 't/b', 't/c', 't/d', 't/e']
  await watchUntilTimeout('t/', '--prefix', '--state', state)
  await tsctl('txn', ...all.flatMap((key) => ['--then', `put ${key} 1`]))
  await etcd.put('t/f', '1')
  const args = ['watch', 't/', '--prefix', '--state', state, '--count', '2', '-w', 'jsonl']
  const seen = [
    parseRows(await tsctl.summary(args)),
    parseRows(await tsctl.summary(args)),
    parseRows(await tsctl.summary(args)),
  ]
  expect(seen.flat().map(({ key }) => key)).toEqual([...all, 't/f'])
})

test('--only put saves its last put, and a later deletion is no restore', async () => {
  const state = path.join(dir, 'only')
  await watchUntilTimeout('p/', '--prefix', '--state', state)
  await etcd.put('p/a', '1')
  await etcd.delete('p/a')
  const args = ['watch', 'p/', '--prefix', '--state', state, '--count=1', '-w', 'jsonl']
  const [put] = parseRows(await tsctl.summary(args, '--only=put'))
  expect(await readFile(state, 'utf8')).toBe(`${put.modRevision}\n`)
  expect(parseRows(await tsctl.summary(args))).toMatchObject([{ key: 'p/a', event: 'DELETE' }])
})

const previousFlags = [[['--prev-kv']], [['--diff']], [[]]]

test.each(previousFlags)('--only put %j receives the deletions, to resume', async (flags) => {
  await etcd.put('f/a', 'old')
  const { stdout } = await tsctl('del f/a -w=json')
  await etcd.put('f/b', 'new')
  const received: string[] = []
  const isLast = ({ events }: WatchResponse): boolean =>
    received.push(...events.map(({ kv }) => `${kv?.key}`)) > 0
  const from = `--rev=${JSON.parse(stdout).header.revision}`
  await watchUntil(isLast, 'f/', '--prefix', '--only=put', from, ...flags)
  expect(received[0]).toBe('f/a')
})

test('--only put advances while keys are only deleted, and so survives a compaction', async () => {
  const state = path.join(dir, 'deletions')
  const args = ['q/', '--prefix', '--only=put', '--state', state]
  for (const key of ['q/a', 'q/b', 'q/c']) await etcd.put(key, '1')
  await watchUntilTimeout(...args)
  const start = Number(await readFile(state, 'utf8'))
  for (const key of ['q/a', 'q/b', 'q/c']) await etcd.delete(key)
  await watchUntil(({ events }) => events.length > 0, ...args)
  expect(await readFile(state, 'utf8')).toBe(`${start + 3}\n`)
  await tsctl('compaction', `${start + 2}`)
  await etcd.put('q/new', '1')
  expect(await tsctl.summary('watch', ...args, '--count=1')).toContain('q/new')
})

describe('the command of a watch reads from stdin', () => {
  const command = ['--count', '2', '--', 'sh', '-c', 'cat >> "$FILE"']
  test.each([
    ['the event as a line of JSON with -w jsonl', ['-w', 'jsonl'], ['1', '2\n']],
    ['nothing in other formats, as ever', [], []],
  ])('%s', async (what, format, expected) => {
    const file = path.join(dir, what)
    await etcd.deletePrefix('e/')
    await etcd.put('e/1', '1')
    const [first] = parseRows(await tsctl.summary('get e/1 -w jsonl'))
    await etcd.put('e/2', '2\n')
    const args = [
      ...format,
      'watch',
      'e/',
      '--prefix',
      '--rev',
      String(first?.modRevision),
      ...command,
    ]
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, FILE: file, PATH: process.env.PATH ?? '' }
    expect((await tsctl(args, { env })).code).toBe(0)
    const lines = (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '')
    expect(lines.map((line) => JSON.parse(line).value)).toEqual(expected)
  })
})
