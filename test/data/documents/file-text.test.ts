// Tests that the error for an undecodable text file names its encoding correctly.
import { expect, test } from 'vitest'
import { decodeTextFile } from '../../../src/data/documents/file-text.js'

test.each([
  [Buffer.of(0xff, 0xfe, 0x61, 0x00, 0x62), 'is not valid UTF-16'],
  [Buffer.of(0x61, 0xe4, 0x0a), 'legacy code page (see line 1)'],
])('rejects %j with its cause', (content, cause) => {
  expect(() => decodeTextFile(content, 'file')).toThrow(cause)
})
