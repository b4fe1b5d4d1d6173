// Checks the coding conventions that a program can check. Each rule is a function from source files
// to violations, so that the rules themselves can be tested on files that break them.
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import {
  handwrittenFiles,
  handwrittenTypeScript,
  listFiles,
  type SourceFile,
  withoutCommentsAndLiterals,
  withoutLiterals,
} from './source-files.js'

const isSource = ({ name }: SourceFile): boolean => name.startsWith('src/')

/** These files may use the process, the clock and randomness directly. */
const isAtProcessBoundary = ({ name }: SourceFile): boolean =>
  /^src\/cli\/(main|runtime\/host\/(process-io|signals)|executable(-cli)?|fast-path\/start)\.ts$|^src\/(platform|cli\/ui\/web)\//.test(
    name,
  )

const inInnerSource = (file: SourceFile): boolean => isSource(file) && !isAtProcessBoundary(file)

interface Ban {
  readonly pattern: RegExp
  readonly advice: string
  /** Selects the files in which the pattern is banned. The default is every file. */
  appliesTo?(file: SourceFile): boolean
}

const bans: readonly Ban[] = [
  {
    pattern: /\bprocess\.exit\b/,
    advice: 'it drops unwritten output, so only an entry point may call it',
    appliesTo: (file) =>
      isSource(file) &&
      !/^src\/cli\/(runtime\/host\/(process-io|signals)|fast-path\/start)\.ts$/.test(file.name),
  },
  {
    pattern:
      /\.(get(Date|Day|FullYear|Hours|Minutes|Month|TimezoneOffset)|setHours|to(Date|Time)String)\(/,
    advice: 'the runtimes misread TZ, so use src/platform/time/local-time.ts',
    appliesTo: (file) => isSource(file) && file.name !== 'src/platform/time/local-time.ts',
  },
  {
    pattern: /\bstd(out|err)\.(columns|rows)\b/,
    advice: 'a terminal may report 0, so use src/platform/streams/terminal-size.ts',
    appliesTo: inInnerSource,
  },
  {
    pattern: /\bpath\.resolve\(/,
    advice:
      'it is wrong in a deleted working directory, so use src/platform/files/absolute-path.ts',
    appliesTo: (file) => isSource(file) && file.name !== 'src/platform/files/absolute-path.ts',
  },
  {
    pattern: /\bprocess\.chdir\b/,
    advice: 'test files share a worker, so give `cwd` to a child process',
  },
  { pattern: /\bconsole\./, advice: 'write through the command context', appliesTo: isSource },
  {
    pattern: /\bprocess\.(env|argv|std\w+)\b/,
    advice: 'take it as an argument',
    appliesTo: inInnerSource,
  },
  { pattern: /\bDate\.now\b|\bnew Date\(\)/, advice: 'take a Clock', appliesTo: inInnerSource },
  {
    pattern: /(?<![.\w])set(Timeout|Interval)\(/,
    advice: 'take a Clock',
    appliesTo: inInnerSource,
  },
  {
    pattern: /\bMath\.random\b/,
    advice: 'take a Random',
    appliesTo: (file) => !isAtProcessBoundary(file),
  },
  {
    pattern: /\b(const|function) formatCount\b/,
    advice: 'import it from src/platform/plural.ts',
    appliesTo: (file) => isSource(file) && file.name !== 'src/platform/plural.ts',
  },
  {
    pattern: /(\b(id|ID|memberId)|BigInt[^;]*\))\.toString\(16\)/,
    advice: 'use hexId() of src/protocol/etcd/ids.ts',
    appliesTo: (file) =>
      isSource(file) && !/^src\/(protocol\/etcd\/ids|server\/raft)/.test(file.name),
  },
  {
    pattern: /\b(sort_)?(target|order): \d/,
    advice: 'use src/protocol/etcd/comparisons.ts or the generated enum',
    appliesTo: isSource,
  },
  {
    pattern: /\bas Error\)\.message|instanceof Error \? \w+\.message : String\(/,
    advice: 'use errorMessage',
    appliesTo: isSource,
  },
  {
    pattern: /\bload(Screen)?Paint\(|\.rendered\(/,
    advice: 'pass spans to writeStyled() or styled(), because painted text must not be escaped',
    appliesTo: (file) =>
      isSource(file) && !/^src\/cli\/(output\/|runtime\/streams\/|ui\/terminal\/)/.test(file.name),
  },
  {
    pattern: /\bclass \w+ extends Error\b/,
    advice: 'extend OperatingError',
    appliesTo: (file) => isSource(file) && file.name !== 'src/platform/operating-error.ts',
  },
  {
    pattern: /\b(describe|test)\.(skip|skipIf|runIf)\b/,
    advice: 'give the reason with skipWhen()',
  },
  { pattern: /\bexport default\b/, advice: 'use a named export' },
  { pattern: /(:|\bas|<|\|)\s*any\b/, advice: 'name the type' },
  {
    pattern: /\bas unknown as\b/,
    advice: 'narrow the value where it enters',
    // HTTP/2 requests have the methods of HTTP/1.1 requests, but not their types.
    appliesTo: (file) => isSource(file) && file.name !== 'src/protocol/grpc/server/server.ts',
  },
  { pattern: /[\w)\]]!(?=[.;,)\]}\s]|$)(?!\s*=)/, advice: 'check for undefined' },
  { pattern: /^ *(export\s+)?(const\s+)?enum\b/, advice: 'use an object or a union of literals' },
  { pattern: /^ *(export\s+)?namespace\s+[\w$.]+\s*\{/, advice: 'use a module' },
]

/** A bare Error is a bug, or imitates a system error by its `code`. */
const bareErrorPattern = /(?<!Object\.assign\()\bnew (Range)?Error\((?!\s*['`]internal error: |\))/g

/** These errors reach the users of the libraries, whose programs may compare their classes. */
const hasLibraryErrors = (name: string): boolean =>
  name === 'src/platform/files/url-scheme.ts' || name.startsWith('src/sdk/test-server/')

function bareErrors({ name, text }: SourceFile): string[] {
  if (hasLibraryErrors(name)) return []
  return [...text.matchAll(bareErrorPattern)].map(
    ({ index }) => `${name}:${text.slice(0, index).split('\n').length}: use an OperatingError`,
  )
}

function bannedConstructs(file: SourceFile): string[] {
  const code = withoutCommentsAndLiterals(file.text)
  const lines = code.split('\n')
  // Searching the whole text first is much faster, because nearly every file has no match.
  return bans
    .filter(({ appliesTo }) => appliesTo?.(file) ?? true)
    .filter(({ pattern }) => new RegExp(pattern, 'm').test(code))
    .flatMap(({ pattern, advice }) =>
      lines.flatMap((line, index) => {
        const [match] = pattern.exec(line) ?? []
        return match === undefined ? [] : [`${file.name}:${index + 1}: ${match.trim()}: ${advice}`]
      }),
    )
}

const lineColumnsMax = 100

/** In a test, a string literal with an expected text may be of any length. */
function longLines(file: SourceFile): string[] {
  const text = file.name.startsWith('test/') ? withoutLiterals(file.text) : file.text
  return text
    .split('\n')
    .flatMap((line, index) => (line.length > lineColumnsMax ? [`${file.name}:${index + 1}`] : []))
}

function commentViolations({ name, text }: SourceFile): string[] {
  const violations: string[] = []
  if (!/^(#!.*\n)?\/\/ /.test(text)) violations.push(`${name}: no first comment states its job`)
  text.split('\n').forEach((line, index) => {
    const [marker] = /\b(TODO|FIXME|XXX|HACK)\b|@ts-ignore|@ts-expect-error/.exec(line) ?? []
    // This script writes the directive into the package's declarations, for optional types.
    if (marker === '@ts-ignore' && name === 'packaging/declarations.mjs') return
    if (marker !== undefined) violations.push(`${name}:${index + 1}: ${marker}`)
  })
  return violations
}

const vagueFolder = /\/(utils?|helpers?|common|shared|types|interfaces|constants|lib|misc)\//

function pathViolations({ name }: SourceFile): string[] {
  if (vagueFolder.test(name)) return [`${name}: name the folder after its subject`]
  const isExtraIndex = name.endsWith('/index.ts') && name !== 'src/sdk/index.ts'
  return isExtraIndex ? [`${name}: only the package has an index.ts`] : []
}

/** Returns the folders of src/ that have no tests at the same path in test/. */
function untestedFolders(files: readonly SourceFile[]): string[] {
  const folders = new Set(files.filter(isSource).map(({ name }) => path.posix.dirname(name)))
  const tests = files.map(({ name }) => name).filter((name) => name.endsWith('.test.ts'))
  return [...folders].filter((folder) => {
    const mirror = folder.replace(/^src/, 'test')
    return !tests.some((name) => name.startsWith(`${mirror}/`) || name.startsWith(`${mirror}.`))
  })
}

/** Returns the folders of fixtures for which no ORIGIN file records how they were made. */
function foldersWithoutOrigin(names: readonly string[]): string[] {
  const documented = names
    .filter((name) => /\/ORIGIN(\.\w+)?$/.test(name))
    .map((name) => path.posix.dirname(name))
  return [...new Set(names.map((name) => path.posix.dirname(name)))].filter(
    (folder) => !documented.some((parent) => `${folder}/`.startsWith(`${parent}/`)),
  )
}

describe('the project', () => {
  test('uses no banned construct', () => {
    expect(handwrittenTypeScript.flatMap(bannedConstructs)).toEqual([])
  })
  test('reports operating failures as OperatingError', () => {
    expect(handwrittenTypeScript.filter(isSource).flatMap(bareErrors)).toEqual([])
  })
  test('has no line of more than 100 columns', () => {
    expect(handwrittenFiles.flatMap(longLines)).toEqual([])
  })
  test('states the job of each file, and has no markers of unfinished work', () => {
    const others = handwrittenFiles.filter(({ name }) => !name.endsWith('/conventions.test.ts'))
    expect(others.flatMap(commentViolations)).toEqual([])
  })
  test('names folders by subject', () => {
    expect(handwrittenFiles.flatMap(pathViolations)).toEqual([])
  })
  test('has tests for every folder', () => {
    expect(untestedFolders(handwrittenFiles)).toEqual([])
  })
  test('records the origin of every fixture', () => {
    expect(foldersWithoutOrigin(listFiles('fixtures'))).toEqual([])
  })
})

describe('the checks', () => {
  const name = 'src/server/a.ts'

  test.each([
    'process.exit(1)',
    "console.log('x')",
    'const t = Date.now()',
    'const t = new Date()',
    'const r = Math.random()',
    'setTimeout(f, 1)',
    'const e = process.env.HOME',
    'export default x',
    'let x: any = 1',
    'f(x as any)',
    'const x = y as unknown as Z',
    'const x = map.get(k)!',
    'a!.b()',
    'export enum E {}',
  ])('reject %s', (text) => {
    expect(bannedConstructs({ name, text })).toHaveLength(1)
  })

  test.each([
    "const text = 'process.exit(1)'",
    '// Math.random() is banned',
    'clock.setTimeout(f)',
    'if (a !== b || !c) f(!d)',
    'const company: Company = many',
    'const x = `a as any`',
    'const x = /console./.test(y)',
  ])('accept %s', (text) => {
    expect(bannedConstructs({ name, text })).toEqual([])
  })

  test('accept a timer in src/platform', () => {
    expect(bannedConstructs({ name: 'src/platform/a.ts', text: 'setTimeout(f, 1)' })).toEqual([])
  })

  test.each([
    ["throw new Error('no member responded')", 1],
    ['reject(new RangeError(problem))', 1],
    ["throw new Error(\n  'internal error: no watch was started')", 0],
    ['Object.assign(new Error(code), { code })', 0],
    ["throw new GeneralError('no member responded')", 0],
  ])('count the bare errors in %s', (text, count) => {
    expect(bareErrors({ name, text })).toHaveLength(count)
  })

  test('find a long line', () => {
    expect(longLines({ name, text: 'x'.repeat(101) })).toHaveLength(1)
  })

  test('find a missing first comment and a marker', () => {
    expect(commentViolations({ name, text: 'export {}\n// TODO more\n' })).toHaveLength(2)
  })

  test('find a vague folder and an extra index.ts', () => {
    const names = ['src/server/utils/a.ts', 'src/server/index.ts', 'src/server/rpc/kv.ts']
    expect(names.flatMap((each) => pathViolations({ name: each, text: '' }))).toHaveLength(2)
  })

  test('find a folder without tests', () => {
    const names = ['src/server/a.ts', 'src/storage/a.ts', 'test/storage/a.test.ts']
    expect(untestedFolders(names.map((each) => ({ name: each, text: '' })))).toEqual(['src/server'])
  })

  test('find fixtures without an origin', () => {
    const names = ['fixtures/a/ORIGIN', 'fixtures/a/deep/x', 'fixtures/b/y']
    expect(foldersWithoutOrigin(names)).toEqual(['fixtures/b'])
  })
})
