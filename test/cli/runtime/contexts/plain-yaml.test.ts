// These tests compare the reader of plain contexts files with the YAML library.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseContextsDocument } from '../../../../src/cli/runtime/contexts/document.js'
import { applyContextEdit } from '../../../../src/cli/runtime/contexts/edit.js'
import { parsePlainYaml } from '../../../../src/cli/runtime/contexts/plain-yaml.js'
import { repetitions } from '../../../support/runner/repetitions.js'

/** Returns the path of every key in `content`, and of a missing key below each. */
const keyPaths = (content: unknown, path: string[] = []): string[][] => [
  path,
  [...path, 'missing'],
  ...(typeof content === 'object' && !Array.isArray(content)
    ? Object.entries(content).flatMap(([key, value]) => keyPaths(value, [...path, key]))
    : []),
]

/** Returns whether the reader accepted the text. */
function expectSameAsLibrary(text: string): boolean {
  const plain = parsePlainYaml(text)
  if (plain === undefined) return false
  const document = parseContextsDocument(text, 'config.yaml')
  expect(plain.content).toStrictEqual(document.content)
  const paths = keyPaths(plain.content)
  expect(paths.map(plain.lineOf)).toEqual(paths.map(document.lineOf))
  return true
}

test('reads what `context set` and `context use` write', () => {
  const fields = {
    endpoints: ['https://10.0.0.1:2379', 'etcd-2.example.com:2379'],
    cacert: '~/.config/tsctl/ca.crt',
    user: 'root',
    passwordCommand: 'pass show --clip etcd/prod',
    readOnly: 'true',
    protect: ['/registry/', '/locks'],
    backup: 's3://bucket/prod',
  }
  const saved = applyContextEdit(undefined, { kind: 'set', name: 'prod', fields }, 'config.yaml')
  const text = applyContextEdit(saved, { kind: 'use', name: 'prod' }, 'config.yaml')
  expect(expectSameAsLibrary(text)).toBe(true)
  expect(expectSameAsLibrary(text.replaceAll('\n', '  # schön\r\n'))).toBe(true)
})

test('gives the result of the library for every text that it accepts', () => {
  const noise = fc.constantFrom(...` :#,-[]{}'"&*!|>%@\`?~.\t\r\n\u0085\u2028é`, ': ', ' #', '...')
  const scalar = fc.constantFrom('x', 'a:1', '0123', '~', 'null', '.inf', 'a -b', 'a=b', '/a/')
  const line = fc
    .tuple(
      fc.constantFrom('', '', '', '  ', '  ', '    ', ' '),
      fc.constantFrom('a', 'b', 'c', 'd', '1', '01', 'null', 'constructor', 'a.b', '<<'),
      fc.oneof(
        fc.constant(':'),
        scalar.map((value) => `: ${value}`),
        fc.array(scalar, { maxLength: 2 }).map((items) => `: [${items.join(', ')}]`),
      ),
      fc.constantFrom('\n', '\n', '\r\n', ' # c\n', '\n\n', '\n# c\n', '\n      # c\n', '  \n'),
    )
    .map((parts) => parts.join(''))
  const numRuns = repetitions({ always: 2000, all: 10_000 })
  let acceptedCount = 0
  fc.assert(
    fc.property(
      fc.array(line, { maxLength: 5 }),
      fc.array(fc.tuple(fc.nat(), noise), { maxLength: 2 }),
      (lines, insertions) => {
        let text = lines.join('')
        for (const [position, inserted] of insertions) {
          const at = position % (text.length + 1)
          text = text.slice(0, at) + inserted + text.slice(at)
        }
        if (expectSameAsLibrary(text)) acceptedCount++
      },
    ),
    { numRuns },
  )
  expect(acceptedCount).toBeGreaterThan(numRuns * 0.03)
})
