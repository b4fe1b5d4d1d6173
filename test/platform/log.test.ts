// Tests the field `caller` of log lines, which must mean the same in the source and in a bundle.
import { expect, test } from 'vitest'
import { createLineLog } from '../../src/platform/log.js'

test('the caller is a name, and never a position in a file', async () => {
  const callers: string[] = []
  const log = createLineLog(
    'info',
    (line) => callers.push(JSON.parse(line).caller),
    () => 0,
  )
  function announce(): void {
    log.info('from a function')
    Array.from(['from its callback'], (msg) => log.info(msg))
  }
  announce()
  await new Promise((resolve) => process.nextTick(() => resolve(log.info('from the event loop'))))
  expect(callers).toEqual(['announce', 'announce', 'unknown'])
})
