// Reads the project's code for the structure tests, with as much lexical analysis as they need.
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

export interface SourceFile {
  /** The path from the project root, with forward slashes. */
  readonly name: string
  readonly text: string
}

const root = path.join(import.meta.dirname, '../..')

/** Lists all files below `folder`. Both it and the results are relative to the project root. */
export function listFiles(folder: string): string[] {
  return readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}/${entry.name}`
    return entry.isDirectory() ? listFiles(name) : [name]
  })
}

const projectFiles: readonly SourceFile[] = ['src', 'test', 'packaging', 'scripts', 'bench', 'bin']
  .flatMap(listFiles)
  .filter((name) => /\.(tsx?|mjs|js)$/.test(name))
  .map((name) => ({ name, text: readFileSync(path.join(root, name), 'utf8') }))

export const handwrittenFiles = projectFiles.filter(({ name }) => !name.includes('/gen/'))

export const handwrittenTypeScript = handwrittenFiles.filter(({ name }) => /\.tsx?$/.test(name))

const importPatterns = [
  /^(?:import|export)\s[^'"]*?\bfrom\s+'([^']+)'/gm,
  /^import\s+'([^']+)'/gm,
  /\bimport\(\s*'([^']+)'\s*\)/g,
]

/**
 * Returns the targets of all static imports, re-exports and lazy imports, including those of types.
 * A target is a path from the project root, or the name of a package or built-in module.
 */
export function importsOf({ name, text }: SourceFile): string[] {
  const code = withoutComments(text)
  const resolve = (id: string): string =>
    id.startsWith('.') ? path.posix.join(path.posix.dirname(name), id).replace(/\.js$/, '.ts') : id
  return importPatterns.flatMap((pattern) =>
    [...code.matchAll(pattern)].map(([, id = '']) => resolve(id)),
  )
}

/** Replaces comments and the contents of strings, templates and regular expressions with spaces. */
export const withoutCommentsAndLiterals = (text: string): string => text.replace(token, blankToken)

/** Reduces every one-line string, template and regular expression to its delimiters. */
export const withoutLiterals = (text: string): string =>
  text.replace(token, (match) => (/^\/[/*]|\n/.test(match) ? match : `${match[0]}${match.at(-1)}`))

const withoutComments = (text: string): string =>
  text.replace(token, (match) => (/^\/[/*]/.test(match) ? spaces(match) : match))

const token = new RegExp(
  [
    String.raw`\/\/.*`,
    String.raw`\/\*[\s\S]*?\*\/`,
    String.raw`'(?:[^'\\\n]|\\.)*'`,
    String.raw`"(?:[^"\\\n]|\\.)*"`,
    // A template literal may contain another one, but no deeper nesting.
    '`(?:[^`\\\\$]|\\\\[\\s\\S]|\\$(?!\\{)|\\$\\{(?:[^`{}]|`[^`]*`|\\{[^{}]*\\})*\\})*`',
    // A slash starts a regular expression where an operand is expected. The lookbehind follows the
    // slash, so that it is not tried at every character.
    String.raw`\/(?<=(?:[(,=:[!&|?{};+\n]\s*|\breturn\s)\/)` +
      String.raw`(?:[^/\\\n[]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/\w*`,
  ].join('|'),
  'g',
)

const blankToken = (match: string): string =>
  /^\/[/*]/.test(match) ? spaces(match) : `${match[0]}${spaces(match.slice(1, -1))}${match.at(-1)}`

const spaces = (text: string): string => text.replace(/.+/g, (line) => ' '.repeat(line.length))
