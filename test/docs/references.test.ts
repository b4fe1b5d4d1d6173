// Tests that everything the manual refers to exists: files, links, commands and their flags, and
// npm scripts.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { resolveCommand } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import { pages as helpPages } from '../../src/cli/help/pages.js'
import { pages } from './pages.js'

const root = path.join(import.meta.dirname, '../..')
const textOf = (page: string): string => readFileSync(path.join(root, page), 'utf8')

/**
 * Matches a path in backticks: a directory with a trailing slash, a glob, a partial path or a bare
 * file name.
 */
const filePattern = /`((?:[\w.-]+\/)*[\w*.-]+(?:\/|\.(?:ts|mjs|js|md|json|txt|yml)))`/g

const projectDirs = 'src test packaging scripts bench docs fixtures bin proto .ci'.split(' ')

/** Every file and directory of the project. Directories have a trailing slash. */
const projectPaths = projectDirs.flatMap((folder) => [
  `${folder}/`,
  ...readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true }).map((entry) => {
    const name = path.relative(root, path.join(entry.parentPath, entry.name))
    return entry.isDirectory() ? `${name}/` : name
  }),
])

/**
 * Returns whether a path exists. It may start at any directory, and `*` matches any characters
 * within a path segment.
 */
const pathExists = (name: string): boolean => {
  const pattern = name.replaceAll('.', '\\.').replaceAll('*', '[^/]*')
  const regex = new RegExp(`(^|/)${pattern}$`)
  if (name.startsWith('dist/') || existsSync(path.join(root, name))) return true
  return projectPaths.some((one) => regex.test(one))
}

describe.each(pages)('%s', (page) => {
  const text = textOf(page)

  test('has no broken links', () => {
    const links = [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link)
    const missing = links.filter((link) => {
      if (/^(https?|mailto):/.test(link)) return false
      const [file = '', anchor] = link.split('#')
      const target = file === '' ? page : path.join(path.dirname(page), file)
      if (!existsSync(path.join(root, target))) return true
      return anchor !== undefined && !anchors(textOf(target)).has(anchor)
    })
    expect(missing).toEqual([])
  })

  test('uses only commands and flags that exist', async () => {
    expect(await findUnknownUsage(text)).toEqual([])
  })

  test('names only npm scripts that exist', () => {
    const { scripts } = JSON.parse(textOf('package.json'))
    const named = [...text.matchAll(/npm run ([\w:-]+)/g)].map(([, name = '']) => name)
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([])
  })
})

test('the index links to every page of the manual', () => {
  const index = textOf('docs/README.md')
  const others = pages.filter((page) => !page.endsWith('README.md'))
  expect(
    others.filter((page) => !index.includes(`(${path.posix.relative('docs', page)})`)),
  ).toEqual([])
})

test.each([
  'README.md',
  'docs/internals/architecture.md',
  'docs/internals/testing.md',
  'CONTRIBUTING.md',
])('the files that %s names exist', (page) => {
  const named = [...textOf(page).matchAll(filePattern)].map(([, name = '']) => name)
  expect(named.filter((name) => !pathExists(name))).toEqual([])
})

test('the examples in the help use only commands and flags that exist', async () => {
  const examples = Object.values(helpPages).flatMap((page) => page.examples ?? [])
  const script = examples.flatMap(({ commands }) => commands).join('\n')
  expect(await findUnknownUsage(`\`\`\`sh\n${script}\n\`\`\``)).toEqual([])
})

/** Returns the commands and flags in Markdown text that tsctl does not have. */
async function findUnknownUsage(text: string): Promise<string[]> {
  const missing: string[] = []
  for (const line of commandLines(text)) {
    const args = line.split(/\s+/)
    // Arguments after -- belong to another program.
    const tsctlArgs = args.includes('--') ? args.slice(0, args.indexOf('--')) : args
    const command = await resolveCommand(tsctlArgs, registry).catch(() => undefined)
    if (command === undefined) missing.push(`tsctl ${line}`)
    for (const arg of command === undefined ? [] : tsctlArgs) {
      const [, flag] = /^--([a-z][\w-]*)/.exec(arg) ?? []
      if (flag === undefined || command?.flags.some(({ name }) => name === flag)) continue
      missing.push(`--${flag} of tsctl ${line}`)
    }
  }
  return missing
}

/**
 * Returns the text after each `tsctl ` in code blocks and spans, up to the end of the shell
 * command.
 */
function commandLines(text: string): string[] {
  const code = [...text.matchAll(/```(?:console|sh|yaml|bash)\n([\s\S]*?)```|`([^`\n]+)`/g)]
  return code.flatMap(([, block, span = '']) =>
    [...(block ?? span).replaceAll('\\\n', ' ').matchAll(/(?:^|[\s$(])tsctl ([^\n|;&<>)]*)/g)]
      .map(([, line = '']) => line.trim())
      .filter((line) => /^[a-z-]/.test(line)),
  )
}

function anchors(text: string): Set<string> {
  const titles = [...text.matchAll(/^#+ (.+)$/gm)].map(([, title = '']) => title)
  return new Set(
    titles.map((title) =>
      title
        .toLowerCase()
        .replace(/[^\w\s-]/g, '')
        .replaceAll(' ', '-'),
    ),
  )
}
