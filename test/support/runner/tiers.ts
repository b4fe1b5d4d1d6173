// This module selects the test files of a run. The suffix of a file's name is its tier, so a new
// file needs no entry anywhere. CONTRIBUTING.md describes the tiers.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

const testDir = path.join(import.meta.dirname, '../..')

/** The suffixes before `.test.ts`, beginning with that of the files that take longest. */
export const suffixes: readonly string[] = ['scheduled', 'costly', 'slow', '']

/** Returns the part of a name such as `page.costly.test.ts` that selects its tier. */
export const suffixOf = (name: string): string => /\.(\w+)\.test\.ts$/.exec(name)?.[1] ?? ''

type Selector = (name: string) => boolean

/** The keys are the values of vitest's `--mode`. */
const modes: Readonly<Record<string, Selector>> = {
  unit: (name) => suffixOf(name) === '' && !someModule(name, leavesItsProcess),
  core: (name) => ['', 'slow'].includes(suffixOf(name)),
  costly: (name) => suffixOf(name) === 'costly',
  scheduled: () => true,
  // This is what CI has yet to run after the core tier has run on a bare machine.
  remaining: (name) =>
    suffixOf(name) === 'costly' || (suffixOf(name) !== 'scheduled' && someModule(name, maySkip)),
  // This is vitest's default. It lets a path select the costly files of a folder too.
  test: (name) => suffixOf(name) !== 'scheduled',
}

/** The keys are the values of USING, which limits a run to the files that need something. */
const needs: Readonly<Record<string, (text: string) => boolean>> = {
  etcd: (text) => imports(text, /\/(real-etcd|etcd-version)\.js$/),
  kine: (text) => imports(text, /\/real-kine\.js$/),
  // The built program, or the single executable if TSCTL_BINARY names one.
  program: (text) => imports(text, /\/program\.js$/),
}

/** Returns the files of a run, relative to test/ and with forward slashes. */
export function listTestFiles({ mode, using }: { mode: string; using?: string }): string[] {
  const isInMode = lookUp(modes, { option: '--mode', key: mode })
  const isNeededBy = using ? lookUp(needs, { option: 'USING', key: using }) : undefined
  return readdirSync(testDir, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll(path.sep, '/'))
    .filter((name) => name.endsWith('.test.ts') && isInMode(name))
    .filter((name) => isNeededBy === undefined || someModule(name, isNeededBy))
}

function lookUp<T>(
  table: Readonly<Record<string, T>>,
  { option, key }: { option: string; key: string },
): T {
  const value = table[key]
  if (value !== undefined) return value
  throw new Error(`${option} must be one of ${Object.keys(table).join(', ')}, not '${key}'`)
}

const importsOf = (text: string): string[] =>
  [...text.matchAll(/^import (?!type )[^']*'([^']+)'/gm)].map(([, id = '']) => id)

const imports = (text: string, pattern: RegExp): boolean =>
  importsOf(text).some((id) => pattern.test(id))

/** Returns whether a module skips tests on a machine that lacks something. */
const maySkip = (text: string): boolean =>
  imports(text, /\/skipping\.js$/) || /\b(skip|skipIf|runIf)[(:]/.test(text)

const outsideImports = [
  /^node:(child_process|https?|http2|net|tls|worker_threads)$/,
  // TypeScript's API starts the compiler as a process.
  /^typescript\//,
  /\/src\/(server\/server\.js|sdk\/test-server\/)/,
  /\/program\.js$/,
]

/** Returns whether a module starts a process or a server, opens a socket, or reads the build. */
const leavesItsProcess = (text: string): boolean =>
  /['`/]dist['/]/.test(text) || outsideImports.some((pattern) => imports(text, pattern))

/** Returns whether the text of a test file, or of a test module that it loads, matches. */
function someModule(name: string, matches: (text: string) => boolean): boolean {
  const visited = new Set<string>()
  const visit = (file: string): boolean => {
    if (visited.has(file) || !file.startsWith(testDir) || !existsSync(file)) return false
    visited.add(file)
    const text = readFileSync(file, 'utf8')
    const resolve = (id: string): string => path.join(file, '..', id.replace(/\.js$/, '.ts'))
    return matches(text) || importsOf(text).map(resolve).some(visit)
  }
  return visit(path.join(testDir, name))
}
