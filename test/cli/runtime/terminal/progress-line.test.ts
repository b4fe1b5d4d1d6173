// These tests check that the progress line never blocks the command, whatever size or state the
// terminal reports.
import { expect, test } from 'vitest'
import {
  formatProgress,
  type Progress,
  showDelayMs,
  startProgressLine,
  withSpinner,
} from '../../../../src/cli/runtime/terminal/progress-line.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

/** A fake terminal. If `isStopped` is set, writes complete only when the test calls `flush`. */
class FakeTerminal {
  readonly isTTY = true
  text = ''
  #waiting: (() => void)[] = []
  readonly columns: number | undefined
  readonly isStopped: boolean
  constructor(columns: number | undefined, isStopped = false) {
    this.columns = columns
    this.isStopped = isStopped
  }
  write = (text: string, done?: () => void): boolean => {
    this.text += text
    if (done !== undefined) this.#waiting.push(done)
    if (!this.isStopped) this.flush()
    return true
  }
  flush(): void {
    for (const done of this.#waiting.splice(0)) done()
  }
}

/** Casts the fake to a stream; it implements only the members that are used. */
const asStream = (terminal: FakeTerminal) =>
  terminal as Partial<NodeJS.WriteStream> as NodeJS.WriteStream

async function drawFrames(terminal: FakeTerminal, frames: number): Promise<void> {
  const clock = createManualClock()
  const line = await startProgressLine({ stderr: asStream(terminal), clock }, () => 'at work')
  clock.advance(showDelayMs + frames * 80)
  line.stop()
  expect(clock.pending()).toEqual([])
}

test.each([undefined, 0, 1])(
  'writes nothing if the terminal reports %s columns',
  async (columns) => {
    const terminal = new FakeTerminal(columns)
    await drawFrames(terminal, 10)
    expect(terminal.text).toBe('')
  },
)

test('draws each frame on one line at 20 columns, and clears the last one', async () => {
  const terminal = new FakeTerminal(20)
  await drawFrames(terminal, 10)
  expect(terminal.text.split('at work')).toHaveLength(11)
  expect(terminal.text).not.toContain('\n')
  expect(terminal.text.endsWith('\r\x1b[K')).toBe(true)
})

test('writes only one frame to a stopped terminal, however long the work takes', async () => {
  const terminal = new FakeTerminal(80, true)
  await drawFrames(terminal, 1000)
  expect(terminal.text.split('at work')).toHaveLength(2)
})

test('replaces control characters in a file name', async () => {
  const terminal = new FakeTerminal(80)
  const deps = { stderr: asStream(terminal), clock: createManualClock() }
  await withSpinner(deps, 'Reading a\x1b[2J\nb', async () => deps.clock.advance(1000))
  expect(terminal.text).toContain('Reading a?[2J?b')
})

test('writes nothing for work that ends before the delay', async () => {
  const terminal = new FakeTerminal(80)
  await drawFrames(terminal, 0)
  expect(terminal.text).toBe('')
})

const saving = { title: 'Saving', done: 1e6, total: 4e6, unit: 'bytes' } as const

test.each<[Partial<Progress>, number, string]>([
  [{}, 80, 'Saving [=====>              ] 1.0 MB of 4.0 MB, 6 s left'],
  [{}, 50, '[=====>              ] 1.0 MB of 4.0 MB, 6 s left'],
  [{}, 40, '1.0 MB of 4.0 MB, 6 s left'],
  [{ total: undefined }, 80, 'Saving'],
  [{ done: 0 }, 80, 'Saving [>                   ] 0 B of 4.0 MB'],
  [{ done: 5e6 }, 80, 'Saving [====================] 4.0 MB of 4.0 MB'],
  [{ done: 1, total: 100, unit: 'keys' }, 40, '1 of 100 keys, 4 min left'],
  [{ done: 1, total: 2000, unit: 'keys' }, 40, '1 of 2000 keys, 1 h 7 min left'],
  [{ title: undefined, done: 30, total: 60, unit: 's' }, 80, '[==========>         ] 30 of 60 s'],
])('formats %j after two seconds in %i columns', (progress, columns, text) => {
  expect(formatProgress({ ...saving, ...progress }, { elapsedMs: 2000, columns })).toBe(text)
})
