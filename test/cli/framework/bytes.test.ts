// Arguments that are not text: every byte of them arrives, from the command line to the key.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { recoverRawArgs } from '../../../src/cli/framework/argument.js'
import { argToBytes, bytesToArg, goQuote } from '../../../src/cli/framework/command.js'

const asBuffer = (data: Uint8Array): Buffer => Buffer.from(data)

test('any bytes survive as an argument', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }).map(asBuffer), (data) => {
      expect(argToBytes(bytesToArg(data))).toEqual(data)
    }),
    { numRuns: 2000 },
  )
})

test('bytes between valid characters survive, real replacement characters too', () => {
  const data = Buffer.concat([Buffer.from('é\ufffd'), Buffer.of(0xff, 0xc3), Buffer.from('😀z')])
  expect(argToBytes(bytesToArg(data))).toEqual(data)
})

test('valid text is its own argument', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      expect(bytesToArg(Buffer.from(text))).toBe(text)
      expect(argToBytes(text)).toEqual(Buffer.from(text))
    }),
  )
})

test('a message shows such bytes as Go does', () => {
  expect(goQuote(bytesToArg(Buffer.of(0x61, 0xff, 0x22)))).toBe('"a\\xff\\""')
})

const cmdline = (...words: Buffer[]): Buffer =>
  Buffer.concat(words.flatMap((word) => [word, Buffer.of(0)]))

test('the words that the process was started with give the bytes back', () => {
  const started = cmdline(Buffer.from('node'), Buffer.from('tsctl'), Buffer.of(0xff, 0xfe))
  const [word = ''] = recoverRawArgs(['\ufffd\ufffd'], () => started)
  expect(argToBytes(word)).toEqual(Buffer.of(0xff, 0xfe))
})

test('an empty word keeps its place', () => {
  const started = cmdline(Buffer.from('node'), Buffer.from(''), Buffer.of(0xff), Buffer.from(''))
  expect(recoverRawArgs(['', '\ufffd', ''], () => started).map(argToBytes)).toEqual([
    Buffer.of(),
    Buffer.of(0xff),
    Buffer.of(),
  ])
})

test('the start of the process is not looked up for plain words', () => {
  const refuse = (): never => {
    throw new Error('looked up')
  }
  expect(recoverRawArgs(['get', 'ä'], refuse)).toEqual(['get', 'ä'])
})

test('a start that does not match is not believed', () => {
  expect(recoverRawArgs(['\ufffd'], () => cmdline(Buffer.from('other')))).toEqual(['\ufffd'])
  expect(recoverRawArgs(['\ufffd'], () => undefined)).toEqual(['\ufffd'])
})
