// This test compares whole screens of the terminal UI, at four sizes, with the golden files
// fixtures/browse/SIZE.txt. UPDATE_GOLDEN=1 rewrites the files; review each before committing it.
// The data comes from a running server, and a screen is captured once all its requests have
// completed.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { loadPaint, noPaint } from '../../../../src/cli/output/text/colors.js'
import { pendingQueries } from '../../../../src/cli/ui/terminal/queries.js'
import {
  initialState,
  type State,
  type TerminalSize,
} from '../../../../src/cli/ui/terminal/state.js'
import { Terminal } from '../../../../src/cli/ui/terminal/terminal.js'
import { update } from '../../../../src/cli/ui/terminal/update.js'
import { renderFrame } from '../../../../src/cli/ui/terminal/view.js'
import { tsctl } from '../../../support/cli/tools.js'
import { expectGolden } from '../../../support/runner/golden.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'
import { TerminalEmulator } from './terminal.js'

const colorPaint = await loadPaint(true)

const folder = new URL('../../../../fixtures/browse/', import.meta.url)

const sizes: readonly TerminalSize[] = [
  { columns: 60, rows: 20 },
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
  { columns: 200, rows: 60 },
]

const coloredSizes = repetitions({
  always: sizes.filter(({ columns }) => columns === 120),
  all: sizes,
})

/** Each step has the name of a screen and the keys that lead to it from the previous one. */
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

async function pressKey(page: WebUiServer, before: State, key: string): Promise<State> {
  const next = update(before, { what: 'key', key })
  const [state, act] = Array.isArray(next) ? next : [next]
  if (act?.do !== 'plan') return loadAll(page, state)
  const plan = await page.call('plan', act.intent)
  return loadAll(page, update(state, { what: 'planned', plan }) as State)
}

async function loadAll(page: WebUiServer, state: State): Promise<State> {
  let current = state
  for (let [need] = pendingQueries(current); need !== undefined; [need] = pendingQueries(current)) {
    const result = await page.call(need.method, need.params)
    current = update(current, { what: 'answered', query: need, result }) as State
  }
  return current
}

function renderScreen(state: State, isColored: boolean): string {
  const terminal = new TerminalEmulator(state.size)
  new Terminal(new PassThrough(), (text) => terminal.write(text)).draw(
    renderFrame(state, isColored ? colorPaint : noPaint),
  )
  return terminal.text()
}

test('every screen matches its golden file, with and without color', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const args of keys) expect((await tsctl.run(['put', ...args], env)).code).toBe(0)
  await using page = await startWebUiServer(['ui', '/app/', '--write'], env)
  const start = await page.call('start', {})
  // The real name and command differ between machines.
  const stableStart = { ...start, name: 'localhost:2379', command: 'tsctl' }
  for (const size of sizes) {
    const screens: string[] = []
    let state = await loadAll(page, initialState(stableStart, size, 0))
    for (const [name, ...keyPresses] of steps) {
      for (const key of keyPresses) state = await pressKey(page, state, key)
      const text = renderScreen(state, false)
      if (coloredSizes.includes(size)) expect(renderScreen(state, true)).toBe(text)
      screens.push(`--- ${name}\n${text.replaceAll(server.endpoint, 'localhost:2379')}\n`)
    }
    expectGolden(screens.join(''), new URL(`${size.columns}x${size.rows}.txt`, folder))
  }
})
