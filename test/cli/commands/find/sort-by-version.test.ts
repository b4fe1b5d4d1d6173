// Tests `find --sort-by version`, which lists the keys that were written most often.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('the highest version comes first, among existing and among deleted keys', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server })
  for (const key of ['b', 'b', 'b', 'c', 'c', 'a']) await tsctl('put', key, 'v')
  expect(await tsctl.summary('find --sort-by=version')).toBe('0 | b\nc\na')
  expect(await tsctl.summary('find --sort-by=version -l')).toMatch(/^0 \| +3 +1 B +4 {2}b\n +2 /)
  for (const key of ['b', 'c', 'a']) await tsctl('del', key)
  expect(await tsctl.summary('find --sort-by=version --deleted')).toBe('0 | b\nc\na')
})
