// These tests cover the rules that decide which messages for people a run prints.
import { expect, test } from 'vitest'
import { planAudience } from '../../../src/cli/output/audience.js'
import { findFormat, scriptFormat } from '../../../src/cli/output/format-traits.js'

const screen = { isTTY: true, columns: 80 }
const forResults = ['hint', 'screenDetail']
const all = ['remedy', ...forResults]

/** Returns the messages that are not printed. */
function withheld({ io = {}, values = {}, format = findFormat('simple') }) {
  const streams = { stdout: screen, stderr: screen, ...io }
  const audience = planAudience(streams, { values, getFormat: () => format })
  return all.filter((message) => !audience.gets(message))
}

test.each([
  {},
  { format: findFormat('table') },
  { format: findFormat('table'), values: { keysOnly: true, exitCode: true } },
  { values: { keysOnly: false, prefix: true } },
])('a person gets every message: case %#', (facts) => expect(withheld(facts)).toEqual([]))

test.each([
  [{ program: 'etcdctl' }, all],
  [{ stderr: {} }, all],
  [{ stdout: {} }, forResults],
  [{ stdout: { isTTY: true, columns: 0 } }, ['screenDetail']],
  [{ stderr: { isTTY: true, columns: 0 } }, ['screenDetail']],
])('the name and the streams %j withhold %j', (io, messages) => {
  expect(withheld({ io })).toEqual(messages)
})

test.each([
  ...['printValueOnly', 'keysOnly', 'countOnly'].map((it) => [{ [it]: true }, ['screenDetail']]),
  ...[{ exitCode: true }, { expectCount: 0 }, { require: ['a=b'] }].map((it) => [it, forResults]),
  ...[{ raw: true }, { default: '' }].map((it) => [it, forResults]),
])('the flags %o withhold %j', (values, messages) => {
  expect(withheld({ values })).toEqual(messages)
})

test.each([
  ...['json', 'jsonl', 'yaml', 'csv', 'fields', 'protobuf'].map(findFormat),
  scriptFormat('tab-separated'),
])('the format $name is for a script', (format) => {
  expect(withheld({ format })).toEqual(forResults)
})

test('a remedy does not depend on the format, which may be the cause of the error', () => {
  const getFormat = () => expect.unreachable()
  const audience = planAudience({ stdout: screen, stderr: screen }, { values: {}, getFormat })
  expect(audience.gets('remedy')).toBe(true)
})
