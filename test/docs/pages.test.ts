// The examples in the manual print what is shown. A block called `console` is typed into a shell,
// page by page, against a server that is empty at first. docs/commands.md has a test of its own.
// UPDATE_GOLDEN=1 writes what they print into the pages.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { run } from '../cli/framework/run.js'
import { startProcessCluster } from '../support/cluster.js'
import { madeBackup } from '../support/made-backup.js'
import { allowSlowTests } from '../support/timeouts.js'
import { masked, transcripts } from './transcript.js'

allowSlowTests()

const root = path.join(import.meta.dirname, '../..')
const recipes = 'docs/recipes.md'

const blocksOf = (page: string): string[] =>
  [...readFileSync(path.join(root, page), 'utf8').matchAll(/```console\n([\s\S]*?)```/g)].map(
    ([, block = '']) => block,
  )

/** The lines that are typed: those behind `$ `, and what goes on after a backslash. */
function typedIn(block: string): string[] {
  const typed: string[] = []
  for (const line of block.split('\n')) {
    if (line.startsWith('$ ')) typed.push(line.slice(2))
    else if (typed.at(-1)?.endsWith('\\')) typed.push(line)
  }
  return typed
}

const manual = readdirSync(path.join(root, 'docs')).filter((name) => name.endsWith('.md'))
const pages = ['README.md', ...manual.map((name) => `docs/${name}`)]

const withExamples = pages.filter(
  (page) => page !== 'docs/commands.md' && page !== recipes && blocksOf(page).length > 0,
)

/** What has to be there where a page does not make it. */
const before: Readonly<Record<string, readonly string[]>> = {
  'docs/troubleshooting.md': ['tsctl put old/1 a', 'tsctl put new/1 b'],
}

test.each(withExamples)('%s', async (page) => {
  const examples = blocksOf(page).map(typedIn)
  const [, ...printed] = await transcripts([before[page] ?? [], ...examples])
  compare(page, printed)
})

function compare(page: string, printed: readonly string[]): void {
  const blocks = blocksOf(page)
  if (process.env.UPDATE_GOLDEN) {
    const file = path.join(root, page)
    const text = blocks.reduce(
      (text, block, at) =>
        masked(block) === masked(printed[at] ?? '')
          ? text
          : text.replace(`\n${block}\`\`\``, () => `\n${printed[at]}\`\`\``),
      readFileSync(file, 'utf8'),
    )
    writeFileSync(file, text)
  } else expect(printed.map(masked)).toEqual(blocks.map(masked))
}

// The recipes have two clusters. `prod` is one of three members, of which m3 is dead, with a backup
// that saw at 14:05 how its orders were deleted.
test(recipes, async () => {
  const flags = ['--strict-reconfig-check=false', '--heartbeat-interval=50']
  await using prod = await startProcessCluster({ programs: ['tsctl', 'tsctl', 'tsctl'], flags })
  const folder = await mkdtemp(path.join(tmpdir(), 'backup-'))
  try {
    const endpoints = prod.endpoints.join(',')
    const tsctl = (...words: string[]) =>
      run(words, { env: { ETCDCTL_ENDPOINTS: endpoints }, connection: 'real' })
    await tsctl('put', '/orders/1', 'two lamps')
    await tsctl('put', '/orders/2', 'a chair')
    const backup = await madeBackup(folder, prod.endpoints[0] ?? '')
    await tsctl('del', '/orders/', '--prefix')
    const deletedMs = Date.now() - 3_600_000
    await backup.follow((revision) => deletedMs - (revision === 4 ? 0 : 3_600_000))
    await prod.members[2]?.stop('SIGKILL')

    const minuteBefore = new Date(deletedMs - 60_000).toISOString()
    const typed = (line: string) =>
      line.replace('@14:04', `@${minuteBefore}`).replace('/backup/prod', folder)
    const shown = (text: string) =>
      prod.members.reduce(
        (text, { endpoint, peerUrl }, at) =>
          text
            .replaceAll(endpoint, `10.0.0.${at + 1}:2379`)
            .replaceAll(/:\d+$/.exec(endpoint)?.[0] ?? endpoint, ':2379')
            .replaceAll(peerUrl, `http://10.0.0.${at + 1}:2380`),
        text.replaceAll(`@${minuteBefore}`, '@14:04').replaceAll(folder, '/backup/prod'),
      )
    const before = [
      'tsctl context set staging',
      'unset ETCDCTL_ENDPOINTS',
      `tsctl context set prod --endpoints ${endpoints}`,
      'tsctl context use staging',
    ]
    const examples = blocksOf(recipes).map((block) => typedIn(block).map(typed))
    const [, ...printed] = await transcripts([before, ...examples])
    compare(recipes, printed.map(shown))
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
})
