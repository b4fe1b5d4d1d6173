// The line for a person must not hold up the work, whatever the terminal says of itself.
import { expect, test } from 'vitest'
import { startProgressLine, withSpinner } from '../../../src/cli/framework/progress-line.js'
import { newManualClock } from '../../support/manual-clock.js'

/** A terminal that takes what is written when the test says so. */
class Terminal {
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
    if (!this.isStopped) this.go()
    return true
  }
  go(): void {
    for (const done of this.#waiting.splice(0)) done()
  }
}

/** The parts of a stream that are used. */
const asStream = (terminal: Terminal) =>
  terminal as Partial<NodeJS.WriteStream> as NodeJS.WriteStream

async function drawn(terminal: Terminal, frames: number): Promise<void> {
  const clock = newManualClock()
  const line = await startProgressLine({ stderr: asStream(terminal), clock }, () => 'at work')
  clock.advance(frames * 80)
  line.stop()
  expect(clock.pending()).toEqual([])
}

test.each([undefined, 0, 1])('on %s columns nothing is written', async (columns) => {
  const terminal = new Terminal(columns)
  await drawn(terminal, 10)
  expect(terminal.text).toBe('')
})

test('on 20 columns each frame takes one line, and none stays', async () => {
  const terminal = new Terminal(20)
  await drawn(terminal, 10)
  expect(terminal.text.split('at work')).toHaveLength(12)
  expect(terminal.text).not.toContain('\n')
  expect(terminal.text.endsWith('\r\x1b[K')).toBe(true)
})

test('a stopped terminal gets no second frame, however long the work takes', async () => {
  const terminal = new Terminal(80, true)
  await drawn(terminal, 1000)
  expect(terminal.text.split('at work')).toHaveLength(2)
})

test('a file name cannot move the cursor', async () => {
  const terminal = new Terminal(80)
  const parts = { stderr: asStream(terminal), clock: newManualClock() }
  await withSpinner(parts, 'Reading a\x1b[2J\nb', async () => undefined)
  expect(terminal.text).toContain('Reading a?[2J?b')
})
