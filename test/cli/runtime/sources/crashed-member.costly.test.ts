// Tests that the readers of a data directory warn exactly when they leave out writes of its WAL.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { createMember, grant, puts } from '../../../support/storage/member-directory.js'

const addRole = { auth_role_add: { name: 'reader' } }
const crashed = { voters: 3, stored: 2, committed: 3 }

test.for([
  ['export --from DIR', puts(6), crashed, 2],
  ['get k6 --from DIR', puts(6), crashed, 2],
  ['snapshot save TARGET --from DIR', puts(6), crashed, 2],
  ['auth export --from DIR', [...puts(6), addRole], crashed, 1],
  ['export --from DIR', puts(6), { ...crashed, committed: 5 }, 0],
  ['export --from DIR', puts(6), { ...crashed, voters: 1 }, 0],
  ['export --from DIR', [...puts(4), grant(7), addRole], crashed, 0],
  ['export --from DIR@4', puts(6), crashed, 0],
  ['doctor --from DIR', puts(6), crashed, 0],
] as const)('%$: %s', async ([line, requests, options, count]) => {
  const { dir, target } = await createMember(requests, options)
  const argv = line.split(' ').map((arg) => arg.replace('DIR', dir).replace('TARGET', target))
  const { code, stderr } = await run(argv)
  const [, reported = 0] = /last writes may be missing.* (\d+) request/.exec(stderr) ?? []
  expect([code, Number(reported)]).toEqual([0, count])
})

test.for([
  [3, 7],
  [5, 0],
])('with %i committed entries, `copy --exit-code` exits with %i', async ([committed, code]) => {
  const { dir } = await createMember(puts(6), { ...crashed, committed })
  await using server = await startEmbedded({ storage: 'memory' })
  const argv = ['copy', '', '--from', dir, '--exit-code', '--endpoints', server.endpoint]
  const result = await run(argv, { connection: 'real' })
  expect([result.code, `${result.stdout}`]).toEqual([code, expect.stringMatching(/^\d+ written/)])
})
