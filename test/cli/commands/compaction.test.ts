// Tests `compaction --keep`.
import { expect, test } from 'vitest'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

test('compaction --keep counts back from the newest revision', async () => {
  for (const value of ['1', '2', '3', '4']) await tsctl('put c', value)
  const compacted = await tsctl.summary('compaction --keep 1')
  expect(compacted).toMatch(/^0 \| compacted revision \d+$/)
  const revision = Number(/revision (\d+)/.exec(compacted)?.[1])
  expect(await tsctl.summary('get c --rev', String(revision), '--print-value-only')).toBe('0 | 3')
  expect(await tsctl.summary('get c --rev', String(revision - 1))).toMatch(/compacted$/)
  expect(await tsctl.summary('compaction --keep 1000000')).toMatch(/^0 \| nothing to compact/)
})

test('a cluster that is already compacted is an error only without --keep', async () => {
  await tsctl('put c 5')
  const [, revision = ''] = /revision (\d+)/.exec(await tsctl.summary('compaction --keep 0')) ?? []
  for (const keep of ['0', '1']) {
    const result = await tsctl.summary('compaction --keep', keep, '--physical')
    expect(result).toMatch(/^0 \| nothing to compact: .* already compacted up to revision \d+$/)
  }
  expect(await tsctl.summary('compaction', revision)).toMatch(/^1 \| Error: .* has been compacted$/)
})
