// These tests check that arguments that are not valid UTF-8 keep every byte on the way from the
// command line to the key.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { argToBytes, bytesToArg, goQuote } from '../../../../src/cli/command.js'
import { recoverRawArgs } from '../../../../src/cli/command-line/arguments/argument.js'

const asBuffer = (data: Uint8Array): Buffer => Buffer.from(data)

test('round-trips arbitrary bytes through an argument', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }).map(asBuffer), (data) => {
      expect(argToBytes(bytesToArg(data))).toEqual(data)
    }),
    { numRuns: 2000 },
  )
})

test('round-trips invalid bytes between valid characters, including a literal U+FFFD', () => {
  const data = Buffer.concat([Buffer.from('é\ufffd'), Buffer.of(0xff, 0xc3), Buffer.from('😀z')])
  expect(argToBytes(bytesToArg(data))).toEqual(data)
})

test('leaves valid text unchanged', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      expect(bytesToArg(Buffer.from(text))).toBe(text)
      expect(argToBytes(text)).toEqual(Buffer.from(text))
    }),
  )
})

test('quotes invalid bytes in messages as Go does', () => {
  expect(goQuote(bytesToArg(Buffer.of(0x61, 0xff, 0x22)))).toBe('"a\\xff\\""')
})

const cmdline = (...args: Buffer[]): Buffer =>
  Buffer.concat(args.flatMap((arg) => [arg, Buffer.of(0)]))

test('recovers the original bytes from the raw command line of the process', () => {
  const rawCommandLine = cmdline(Buffer.from('node'), Buffer.from('tsctl'), Buffer.of(0xff, 0xfe))
  const [arg = ''] = recoverRawArgs(['\ufffd\ufffd'], () => rawCommandLine)
  expect(argToBytes(arg)).toEqual(Buffer.of(0xff, 0xfe))
})

test('keeps empty arguments in position', () => {
  const rawCommandLine = cmdline(
    Buffer.from('node'),
    Buffer.from(''),
    Buffer.of(0xff),
    Buffer.from(''),
  )
  expect(recoverRawArgs(['', '\ufffd', ''], () => rawCommandLine).map(argToBytes)).toEqual([
    Buffer.of(),
    Buffer.of(0xff),
    Buffer.of(),
  ])
})

test('does not read the raw command line if all arguments are valid UTF-8', () => {
  const failIfCalled = (): never => {
    throw new Error('looked up')
  }
  expect(recoverRawArgs(['get', 'ä'], failIfCalled)).toEqual(['get', 'ä'])
})

test('ignores a raw command line that is missing or does not match the arguments', () => {
  expect(recoverRawArgs(['\ufffd'], () => cmdline(Buffer.from('other')))).toBeUndefined()
  expect(recoverRawArgs(['\ufffd'], () => undefined)).toBeUndefined()
})
