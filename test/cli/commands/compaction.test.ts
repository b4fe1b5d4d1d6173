// Tests `compaction --keep`.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { liveTsctl } from '../../support/cli/live-tsctl.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = liveTsctl(() => server)

test('compaction --keep counts back from the newest revision', async () => {
  for (const value of ['1', '2', '3', '4']) await tsctl('put', 'c', value)
  const compacted = await tsctl('compaction', '--keep', '1')
  expect(compacted).toMatch(/^0 \| compacted revision \d+$/)
  const revision = Number(/revision (\d+)/.exec(compacted)?.[1])
  expect(await tsctl('get', 'c', '--rev', String(revision), '--print-value-only')).toBe('0 | 3')
  expect(await tsctl('get', 'c', '--rev', String(revision - 1))).toMatch(/compacted$/)
  expect(await tsctl('compaction', '--keep', '1000000')).toMatch(/^0 \| nothing to compact/)
})

test('a cluster that is already compacted is an error only without --keep', async () => {
  await tsctl('put', 'c', '5')
  const [, revision = ''] = /revision (\d+)/.exec(await tsctl('compaction', '--keep', '0')) ?? []
  for (const keep of ['0', '1']) {
    const result = await tsctl('compaction', '--keep', keep, '--physical')
    expect(result).toMatch(/^0 \| nothing to compact: .* already compacted up to revision \d+$/)
  }
  expect(await tsctl('compaction', revision)).toMatch(/^1 \| Error: .* has been compacted$/)
})
