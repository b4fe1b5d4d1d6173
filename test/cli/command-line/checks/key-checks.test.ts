// Tests that a misread range never reaches the cluster.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'

test.each([
  ['role grant-permission app readwrite /app/ prefix', 'tsctl', true],
  ['role grant-permission app readwrite -- /app/ prefix', 'tsctl', false],
  ['role grant-permission app readwrite /app/ prefix', 'etcdctl', false],
  // A permission that was granted by mistake must be revocable.
  ['role revoke-permission app /app/ prefix', 'tsctl', false],
] as const)('`%s` under the name %s is refused: %s', async (line, program, isRefused) => {
  const { stderr, dialled } = await run(line.split(' '), { program })
  expect([stderr.includes('write --prefix'), dialled.length === 0]).toEqual([isRefused, isRefused])
})
