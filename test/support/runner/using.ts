// This module implements USING, which limits a run to the tests that use one program. CI and the
// scheduled run repeat only those tests with another release of that program.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'

const root = path.join(import.meta.dirname, '../../..')
const testDir = path.join(root, 'test')

const importing = (pattern: RegExp) => (file: string) =>
  someModule(file, (text) => imports(text, pattern))

/** The keys are the values of USING. */
const selectors: Readonly<Record<string, (file: string) => boolean>> = {
  etcd: importing(/\/real-etcd\.js$/),
  kine: importing(/\/real-kine\.js$/),
  // The built program, or the single executable if TSCTL_BINARY names one.
  program: importing(/\/program\.js$/),
  // Only these files run on Windows, because the others may need a POSIX system.
  nothing: (file) => !someModule(file, leavesItsProcess),
}

/** Returns the options of vitest that select tests from `files`. */
export function selectUsing(
  files: string[],
  using: string,
): { include: string[]; tagsFilter?: string[] } {
  const selector = selectors[using]
  if (selector === undefined)
    throw new Error(`USING must be one of ${Object.keys(selectors).join(', ')}, not '${using}'`)
  // Most files that use etcd also have tests on the bundled server, which need no repetition.
  return { include: files.filter(selector), ...(using === 'etcd' && { tagsFilter: ['etcd'] }) }
}

const importsOf = (text: string): string[] =>
  [...text.matchAll(/^import (?!type )[^']*'([^']+)'/gm)].map(([, id = '']) => id)

const imports = (text: string, pattern: RegExp): boolean =>
  importsOf(text).some((id) => pattern.test(id))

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
function someModule(testFile: string, matches: (text: string) => boolean): boolean {
  const visited = new Set<string>()
  const visit = (file: string): boolean => {
    if (visited.has(file) || !file.startsWith(testDir) || !existsSync(file)) return false
    visited.add(file)
    const text = readFileSync(file, 'utf8')
    const resolve = (id: string): string => path.join(file, '..', id.replace(/\.js$/, '.ts'))
    return matches(text) || importsOf(text).map(resolve).some(visit)
  }
  return visit(path.join(root, testFile))
}
