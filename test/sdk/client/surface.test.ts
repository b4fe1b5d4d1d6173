// What programs import says in its declaration what it is for: editors show that while one types.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'

const root = path.join(import.meta.dirname, '../../..')
const source = path.join(root, 'src')
const textOf = (file: string): string => readFileSync(path.join(source, file), 'utf8')

interface Exported {
  name: string
  file: string
}

/** Follows `export { ... } from './file.js'` to where each name is declared. */
function exportsOf(file: string): Exported[] {
  const text = textOf(file)
  const own = [
    ...text.matchAll(/^export (?:async )?(?:function|class|interface|type|const) (\w+)/gm),
  ].map(([, name = '']) => ({ name, file }))
  const passedOn = text.matchAll(/^export (?:type )?\{([^}]*)\} from '(\.[^']*)\.js'/gm)
  return [...passedOn].reduce((all, [, names = '', from = '']) => {
    const wanted = new Set(names.split(',').map((name) => name.trim().replace(/^type /, '')))
    const found = exportsOf(`${path.join(path.dirname(file), from)}.ts`)
    return all.concat(found.filter(({ name }) => wanted.has(name)))
  }, own)
}

const isDocumented = ({ name, file }: Exported): boolean =>
  new RegExp(`\\*/\\nexport (?:async )?(?:function|class|interface|type|const) ${name}\\b`).test(
    textOf(file),
  )

test.each([
  'sdk/client/client.ts',
  'sdk/test-server/library.ts',
  'sdk/test-server/vitest.ts',
  'sdk/test-server/jest.ts',
  'sdk/test-server/node-test.ts',
])('everything that %s exports has a comment for editors', (door) => {
  const exported = exportsOf(door)
  expect(exported.length).toBeGreaterThan(3)
  const silent = exported.filter((one) => !isDocumented(one))
  expect(silent.map(({ name, file }) => `${name} in ${file}`)).toEqual([])
})

test('an error that a program does not catch is told with a short line of source', async () => {
  const { entryPoints } = await import(path.join(root, 'packaging/entry-points.mjs'))
  for (const [name, { importOnly }] of Object.entries<{ importOnly?: boolean }>(entryPoints)) {
    for (const extension of importOnly ? ['js'] : ['js', 'cjs']) {
      const lines = readFileSync(path.join(root, `dist/${name}.${extension}`), 'utf8').split('\n')
      expect(Math.max(...lines.map(({ length }) => length)), name).toBeLessThan(2000)
    }
  }
})
