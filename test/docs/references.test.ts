// What the manual names exists: files, links, commands and their flags, npm scripts.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { table } from '../../src/cli/commands/table.js'
import { resolveCommand } from '../../src/cli/framework/resolve-command.js'

const root = path.join(import.meta.dirname, '../..')
const manual = readdirSync(path.join(root, 'docs')).filter((name) => name.endsWith('.md'))
const pages = ['README.md', ...manual.map((name) => `docs/${name}`)]
const textOf = (page: string): string => readFileSync(path.join(root, page), 'utf8')

/** `src/server/raft/`, `test/docs/*.test.ts`, `server/apply.ts`, `lessor.ts`. */
const filePattern = /`((?:[\w.-]+\/)*[\w*.-]+(?:\/|\.(?:ts|mjs|js|md|json|txt|yml)))`/g

const ours = 'src test packaging scripts bench docs fixtures bin proto .ci'.split(' ')

/** Every file and folder, the latter with a slash at its end. */
const known = ours.flatMap((folder) => [
  `${folder}/`,
  ...readdirSync(path.join(root, folder), { recursive: true, withFileTypes: true }).map((entry) => {
    const name = path.relative(root, path.join(entry.parentPath, entry.name))
    return entry.isDirectory() ? `${name}/` : name
  }),
])

/** A name may begin at any folder, and `*` stands for any letters. */
const isThere = (name: string): boolean => {
  const pattern = name.replaceAll('.', '\\.').replaceAll('*', '[^/]*')
  const whole = new RegExp(`(^|/)${pattern}$`)
  return name.startsWith('dist/') || known.some((one) => whole.test(one))
}

describe.each(pages)('%s', (page) => {
  const text = textOf(page)

  test('its links lead somewhere', () => {
    const links = [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link)
    const lost = links.filter((link) => {
      if (/^(https?|mailto):/.test(link)) return false
      const [file = '', anchor] = link.split('#')
      const target = file === '' ? page : path.join(path.dirname(page), file)
      if (!existsSync(path.join(root, target))) return true
      return anchor !== undefined && !anchors(textOf(target)).has(anchor)
    })
    expect(lost).toEqual([])
  })

  test('its commands and their flags are those of the tool', async () => {
    const lost: string[] = []
    for (const line of commandLines(text)) {
      const words = line.split(/\s+/)
      // What stands behind -- is another program's.
      const own = words.includes('--') ? words.slice(0, words.indexOf('--')) : words
      const found = await resolveCommand(own, table).catch(() => undefined)
      if (found === undefined) lost.push(`tsctl ${line}`)
      for (const word of found === undefined ? [] : own) {
        const [, flag] = /^--([a-z][\w-]*)/.exec(word) ?? []
        if (flag === undefined || found?.flags.some(({ name }) => name === flag)) continue
        lost.push(`--${flag} of tsctl ${line}`)
      }
    }
    expect(lost).toEqual([])
  })

  test('its scripts of npm are there', () => {
    const { scripts } = JSON.parse(textOf('package.json'))
    const named = [...text.matchAll(/npm run ([\w:-]+)/g)].map(([, name = '']) => name)
    expect(named.filter((name) => scripts[name] === undefined)).toEqual([])
  })
})

test.each(['README.md', 'docs/architecture.md', 'docs/contributing.md'])(
  'files that %s names',
  (page) => {
    const named = [...textOf(page).matchAll(filePattern)].map(([, name = '']) => name)
    expect(named.filter((name) => !isThere(name))).toEqual([])
  },
)

/** Everything behind `tsctl ` in code, up to what ends a command in a shell. */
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
