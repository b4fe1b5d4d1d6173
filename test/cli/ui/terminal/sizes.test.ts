// Whole screens as text, at four sizes: fixtures/browse/SIZE.txt. UPDATE_GOLDEN=1 rewrites them;
// look at each before it is committed. Answers are those of a running server, and a screen is
// taken when it has all that it needs.
import { readFileSync, writeFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { loadPaint, noPaint } from '../../../../src/cli/output/colors.js'
import { pendingQueries } from '../../../../src/cli/ui/terminal/queries.js'
import {
  initialState,
  type State,
  type TerminalSize,
} from '../../../../src/cli/ui/terminal/state.js'
import { Terminal } from '../../../../src/cli/ui/terminal/terminal.js'
import { update } from '../../../../src/cli/ui/terminal/update.js'
import { renderFrame } from '../../../../src/cli/ui/terminal/view.js'
import { tsctl } from '../../../conformance/tools.js'
import { startEmbedded } from '../../../support/embedded.js'
import { type PageServer, startPageServer } from '../../../support/page-server.js'
import { TerminalText } from './terminal.js'

const colorPaint = await loadPaint(true)

const folder = new URL('../../../../fixtures/browse/', import.meta.url)

const sizes: readonly TerminalSize[] = [
  { columns: 60, rows: 20 },
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
]

/** What is typed, and what is on the screen then. */
const steps: readonly (readonly [name: string, ...keys: string[]])[] = [
  ['a level'],
  ['a value', 'down', 'enter'],
  ['its history', 'h', 'down'],
  ['a deletion', 'escape', 'up', 'd'],
  ['what takes the space', 'n', '2'],
  ['who may do what', '4'],
  ['help', '?'],
]

const keys = [
  ['/app/config', '{"host":"db1.example.com","port":5432,"options":{"ssl":true}}'],
  ['/app/mode', 'live'],
  ['/app/mode', 'maintenance until the new disks are in, which may take the whole of Sunday'],
  ['/app/workers/1', '10.0.0.1:9000'],
  ['/app/workers/2', '10.0.0.2:9000'],
  ['/app/名前', 'テスト'],
] as const

async function pressed(page: PageServer, before: State, key: string): Promise<State> {
  const next = update(before, { what: 'key', key })
  const [state, act] = Array.isArray(next) ? next : [next]
  if (act?.do !== 'plan') return settled(page, state)
  const plan = await page.ask('plan', act.intent)
  return settled(page, update(state, { what: 'planned', plan }) as State)
}

async function settled(page: PageServer, state: State): Promise<State> {
  let now = state
  for (let [need] = pendingQueries(now); need !== undefined; [need] = pendingQueries(now)) {
    const answer = await page.ask(need.method, need.params)
    now = update(now, { what: 'answered', query: need, result: answer }) as State
  }
  return now
}

function textOf(state: State, isColored: boolean): string {
  const shown = new TerminalText(state.size)
  new Terminal(new PassThrough(), (text) => shown.write(text)).draw(
    renderFrame(state, isColored ? colorPaint : noPaint),
  )
  return shown.text()
}

test('every screen fits its terminal, with colours and without', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const words of keys) expect((await tsctl.run(['put', ...words], env)).code).toBe(0)
  await using page = await startPageServer(['ui', '/app/', '--write'], env)
  const start = await page.ask('start', {})
  // Neither says the same on every machine.
  const steady = { ...start, name: 'localhost:2379', command: 'tsctl' }
  for (const size of sizes) {
    const shown: string[] = []
    let state = await settled(page, initialState(steady, size, 0))
    for (const [name, ...typed] of steps) {
      for (const key of typed) state = await pressed(page, state, key)
      const text = textOf(state, false)
      expect(textOf(state, true)).toBe(text)
      shown.push(`--- ${name}\n${text.replaceAll(server.endpoint, 'localhost:2379')}\n`)
    }
    const file = new URL(`${size.columns}x${size.rows}.txt`, folder)
    if (process.env.UPDATE_GOLDEN === '1') writeFileSync(file, shown.join(''))
    expect(shown.join('')).toBe(readFileSync(file, 'utf8'))
  }
})
