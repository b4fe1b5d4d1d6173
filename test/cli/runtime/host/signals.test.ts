// Tests the signal handlers of the process.
import { expect, test } from 'vitest'

test('handles a signal once if it is delivered twice, as `timeout` does', async () => {
  // Import a separate copy of the module. The shared one would stay marked as interrupted and stop
  // explaining errors in later tests.
  const copy = '../../../../src/cli/runtime/host/signals.js?copy'
  const { onInterrupt } = await import(copy)
  const got: string[] = []
  const stop = onInterrupt((signal) => {
    got.push(signal)
    stop()
  })
  // Without a listener, the second signal would terminate the process.
  const isCaught = [1, 2].map(() => process.emit('SIGTERM', 'SIGTERM'))
  expect({ got, isCaught }).toEqual({ got: ['SIGTERM'], isCaught: [true, true] })
})
