// Bytes of a terminal, as keys and as pasted text.
import { expect, test } from 'vitest'
import { createInputDecoder } from '../../../../src/cli/ui/terminal/input-decoder.js'
import type { Event } from '../../../../src/cli/ui/terminal/update.js'

test('a character may come in pieces, typed or pasted', () => {
  const events: Event[] = []
  const take = createInputDecoder((event) => events.push(event))
  for (const byte of Buffer.from('é\x1b[200~日🙂\x1b[201~')) take(Buffer.of(byte))
  expect(events).toEqual([
    { what: 'key', key: 'é' },
    { what: 'pasted', text: '日🙂' },
  ])
})
