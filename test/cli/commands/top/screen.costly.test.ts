// Tests the live screen of `tsctl top` on an emulated terminal, which throws if a line is too wide.
import { expect, test } from 'vitest'
import { eventually, withMember } from '../../../support/servers/cluster.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { runOnTerminal } from '../../ui/terminal/terminal.js'
import { createSteppedClock } from './stepped-top.js'

const server = suiteServer()

function startTop() {
  const clock = createSteppedClock()
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const session = runOnTerminal(['top'], { size: { columns: 80, rows: 24 }, env, clock })
  /** Writes the pairs in every second, until the screen matches. */
  const writeUntil = (pattern: RegExp, pairs: readonly (readonly [string, string])[]) =>
    eventually(String(pattern), async () => {
      await clock.untilWaiting()
      const success = pairs.map(([key, value]) => ({
        request_put: { key: Buffer.from(key), value: Buffer.from(value) },
      }))
      await withMember(server, ({ kv }) => kv.txn({ success }))
      await clock.step()
      await clock.untilWaiting()
      return pattern.test(session.text()) ? session.text() : undefined
    })
  return { ...session, writeUntil }
}

test('it sorts, opens a prefix, shows findings, and fits any size', async () => {
  const top = startTop()
  const pairs = [
    ...Array.from({ length: 30 }, (_, index) => [`/often/keys/${index}`, 'same'] as const),
    ...Array.from(
      { length: 30 },
      (_, index) => [`/界${index}\x1b[2J${'x'.repeat(90)}/k`, ''] as const,
    ),
    ['/large/a', 'x'.repeat(5000)] as const,
  ]
  const screen = await top.writeUntil(
    /\/often\/keys\/ gets writes that do not change the value/,
    pairs,
  )
  expect(screen).toMatch(/^default leader .* [▁-█]+$/m)
  expect(screen).toMatch(/^> \/large\/ .* [▁-█]+$/m)
  top.type('s')
  await top.waitForScreen(/^> \/often\/keys\/ /m)
  top.type('f')
  await top.waitForScreen(/^ {2}Make the client write only when a value changes/m)
  top.type('f\r')
  await top.writeUntil(/^tsctl top {2}\S+ {2}\/often\/keys\/ [\s\S]*^> \/often\/keys\/0 /m, pairs)
  top.type('j'.repeat(29))
  await top.waitForScreen(/^> \/often\/keys\/9 /m)
  top.type('h')
  await top.writeUntil(/all keys[\s\S]*^> \/often\/keys\/ /m, pairs)
  for (const columns of [1, 20, 45, 200])
    for (const rows of [1, 3, 9]) top.resize({ columns, rows })
  top.resize({ columns: 80, rows: 24 })
  await top.waitForScreen(/q quit$/)
  top.type('q')
  expect(await top.ended).toBe(0)
})

test('it names the cluster, tells long keys apart, and has help, a filter and a pause', async () => {
  const top = startTop()
  const long = `/${'same-'.repeat(14)}`
  const pairs = ['/queue/a', `${long}first`, `${long}second`].map((key) => [key, 'v'] as const)
  const screen = await top.writeUntil(/-first [\s\S]*\/queue\//, pairs)
  expect(screen).toContain(`tsctl top  ${server.endpoint}  all keys`)
  expect(screen).toContain('-second ')
  top.type('?')
  await top.waitForScreen(/pause or resume/)
  // While the filter is typed, `q` is a letter.
  top.type('?/QUx\x7f\x15qu\r')
  await top.waitForScreen(/^> \/queue\/[\s\S]*^Filter: qu .*q quit$/m)
  expect(top.text()).not.toContain('-first')
  top.type('p')
  await top.waitForScreen(/PAUSED/)
  const paused = top.text()
  expect(await top.writeUntil(/PAUSED/, [['/quiet/a', 'v']])).toBe(paused)
  top.type('p')
  await top.writeUntil(/\/quiet\//, [['/quiet/a', 'v']])
  top.type('\x1b')
  await top.writeUntil(/-first /, pairs)
  top.type('q')
  expect(await top.ended).toBe(0)
})

test.each(['q', '\x03', 'SIGTERM'])('%j leaves the terminal as it was', async (input) => {
  const top = startTop()
  await top.waitForScreen(/Measuring/)
  expect(top.isRaw()).toBe(true)
  if (input === 'SIGTERM') top.interrupt()
  else top.type(input)
  await top.ended
  // Mode 25 is the visible cursor.
  expect([top.isRaw(), [...top.terminal.modes], top.normalScreenText()]).toEqual([
    false,
    ['25'],
    '',
  ])
})
