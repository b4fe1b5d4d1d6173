// Tests what a channel reports as its round trip before the server has sent anything.
import { expect, test } from 'vitest'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { open, rawServer } from '../../../support/grpc/harness.js'

test.each([
  [50, undefined],
  [500, 500],
])('a handshake of %i ms gives the round trip %s', async (handshakeMs, roundTripMs) => {
  let onPreface = (): void => {}
  const port = await rawServer((socket) => void socket.once('data', () => onPreface()))
  const clock = createManualClock()
  const channel = open({ host: '127.0.0.1', port }, { clock })
  clock.advance(handshakeMs)
  await new Promise<void>((resolve) => {
    onPreface = resolve
  })
  expect(channel.roundTripMs).toBe(roundTripMs)
})
