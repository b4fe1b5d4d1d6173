// These tests check that every public export has a doc comment, which editors show while typing,
// and that the built entry points give readable stack traces.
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
  const declaredHere = [
    ...text.matchAll(/^export (?:async )?(?:function|class|interface|type|const) (\w+)/gm),
  ].map(([, name = '']) => ({ name, file }))
  const reExports = text.matchAll(/^export (?:type )?\{([^}]*)\} from '(\.[^']*)\.js'/gm)
  return [...reExports].reduce((all, [, names = '', from = '']) => {
    const reExportedNames = new Set(
      names.split(',').map((name) => name.trim().replace(/^type /, '')),
    )
    const targetExports = exportsOf(`${path.join(path.dirname(file), from)}.ts`)
    return all.concat(targetExports.filter(({ name }) => reExportedNames.has(name)))
  }, declaredHere)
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
])('every export of %s has a doc comment', (entryPoint) => {
  const exported = exportsOf(entryPoint)
  expect(exported.length).toBeGreaterThan(3)
  const undocumented = exported.filter((one) => !isDocumented(one))
  expect(undocumented.map(({ name, file }) => `${name} in ${file}`)).toEqual([])
})

test('the built entry points have short lines, because Node prints one for an uncaught error', async () => {
  const { entryPoints } = await import(path.join(root, 'packaging/entry-points.mjs'))
  for (const [name, { importOnly }] of Object.entries<{ importOnly?: boolean }>(entryPoints)) {
    for (const extension of importOnly ? ['js'] : ['js', 'cjs']) {
      const lines = readFileSync(path.join(root, `dist/${name}.${extension}`), 'utf8').split('\n')
      expect(Math.max(...lines.map(({ length }) => length)), name).toBeLessThan(2000)
    }
  }
})
