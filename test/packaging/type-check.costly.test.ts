// Tests the type check of `npm run check` on small projects with this checkout's list of folders.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { testDir } from '../support/disks/test-dirs.js'

const { include } = JSON.parse(fs.readFileSync('tsconfig.scripts.json', 'utf8'))

function check(files: Record<string, string>) {
  const folder = testDir()
  const config = { include, compilerOptions: { noEmit: true, lib: ['es5'] } }
  for (const [name, text] of Object.entries({ ...files, 'it.json': JSON.stringify(config) })) {
    fs.mkdirSync(path.join(folder, name, '..'), { recursive: true })
    fs.writeFileSync(path.join(folder, name), text)
  }
  const args = ['scripts/check/types.mjs', path.join(folder, 'it.json')]
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  return { status, lines: stdout.match(/^[^(\n]+/gm) ?? [] }
}

test('an error in src/, scripts/ or bench/ fails the check', () => {
  const names = ['bench/a.ts', 'scripts/a.ts', 'src/a.ts']
  const files = names.map((name) => [name, 'export const a: string = 1'])
  expect(check(Object.fromEntries(files))).toEqual({ status: 1, lines: names })
})

test('an error in a module of test/ does not, but a wrong use of that module does', () => {
  const support = { 'test/a.ts': 'export const a: () => string = (b: number) => b' }
  const script = (type: string) => `import { a } from '../test/a'\nexport const b: ${type} = a()`
  expect(check({ ...support, 'scripts/b.ts': script('string') })).toEqual({ status: 0, lines: [] })
  expect(check({ ...support, 'scripts/b.ts': script('number') })).toEqual({
    status: 1,
    lines: ['scripts/b.ts'],
  })
})
