// Tests `rollback KEY` without a moment, which prints the command that restores the previous value.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { lastLine, run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
beforeEach(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterEach(() => server[Symbol.asyncDispose]())

const tsctl = createTsctl(() => ({ server }))

const refusal = /^Error: specify one of --deleted, --from/

/** Runs `setup`, and returns the hint of the refused rollback. */
async function hintAfter(setup: string, key: string): Promise<string> {
  for (const line of setup.split('; ')) {
    await tsctl.ok(line)
  }
  const result = await tsctl(`rollback -- ${key}`)
  expect([result.code, result.stdout]).toEqual([128, ''])
  expect(lastLine(result)).toMatch(refusal)
  return result.stderr.split('\n').slice(0, -2).join('\n')
}

async function dump(): Promise<string> {
  const lines = (await tsctl('export')).stdout.trim().split('\n').slice(1, -1)
  const rows = lines.map((line) => JSON.parse(line))
  return rows.map(({ key, value, lease }) => `${key}=${value}${lease ? '*' : ''}`).join(' ')
}

test.each([
  ['k', 'put k 1; put k 2; put k 3; put other 1', 'k=2 other=1'],
  ['k', 'put k 1; put k 2; put k 2', 'k=1'],
  ['k', 'put k 1; put k 2; del k; put other 1', 'k=2 other=1'],
  ['k', 'put k 1; del k; put k 2', 'k=1'],
  ['k', 'put k 1; put k 2; compaction 2', 'k=1'],
  ['k', "put k 1; txn --then 'put k 2' --then 'put k/a 1' --then 'put k//b 1'", 'k=1 k//b=1 k/a=1'],
  ['k', 'put k 1; put k/a 1; del k --prefix', 'k=1'],
  ['k/', "put k/ 1; txn --then 'put k/ 2' --then 'put k/a 1'", 'k/=1 k/a=1'],
  ['-k', 'put -- -k 1; put -- -k 2', '-k=1'],
  ['k', 'put k 1 --ttl 1h; del k', 'k=1*'],
  ['k', 'put k 1; put k 2 --ttl 1h', 'k=1'],
])('the printed command restores only %s after: %s', async (key, setup, expected) => {
  const [, command = ''] = /^to restore .*: tsctl (.*)$/.exec(await hintAfter(setup, key)) ?? []
  // Without variables, the command reaches the server only if it names it.
  const { code, stderr } = await run(command.split(' '), { connection: 'real' })
  expect([code, await dump()], stderr).toEqual([0, expected])
})

test('a value whose lease has ended is offered only as a permanent key, and says so', async () => {
  const [, lease] = /lease (\w+)/.exec((await tsctl('lease grant 600')).stdout) ?? []
  const hint = await hintAfter(`put k 1 --lease ${lease}; lease revoke ${lease}`, 'k')
  const [, command = ''] = /has ended; .* permanent key: tsctl (.*)$/.exec(hint) ?? []
  await run(command.split(' '), { connection: 'real' })
  expect(await dump()).toBe('k=1')
})

test.each([
  ['put k 1; put k 1', /^k has no previous value$/],
  ['put other 1', /^there has never been a key k$/],
  ['put k 1; put k 2; compaction 3', /before revision 3 was compacted/],
  ['put k 1; del k; put other 1; compaction 4', /before revision 4 was compacted/],
  ['put k/a 1', /^$/],
])('no command is printed after: %s', async (setup, hint) => {
  expect(await hintAfter(setup, 'k')).toMatch(hint)
})

test('without a reachable server, it is still a usage error', async () => {
  // Without the option `connection`, every attempt to connect fails.
  const result = await run(['rollback', 'k'])
  expect([result.code, result.stderr]).toEqual([128, expect.stringMatching(refusal)])
})
