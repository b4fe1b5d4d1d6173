// This test checks how the bytes from a terminal are decoded into key presses and pasted text.
import { expect, test } from 'vitest'
import { createInputDecoder } from '../../../../src/cli/ui/terminal/input-decoder.js'
import type { Event } from '../../../../src/cli/ui/terminal/update.js'

test('decodes a typed or pasted character that is split across chunks', () => {
  const events: Event[] = []
  const feed = createInputDecoder((event) => events.push(event))
  for (const byte of Buffer.from('é\x1b[200~日🙂\x1b[201~')) feed(Buffer.of(byte))
  expect(events).toEqual([
    { what: 'key', key: 'é' },
    { what: 'pasted', text: '日🙂' },
  ])
})
