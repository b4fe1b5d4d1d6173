// Tests that a space after the `=` of a flag is named as the cause, and only where it can be one.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'

/** A command that gets as far as connecting fails there, because it has no connection. */
const stderrOf = async (line: string): Promise<string> =>
  (await run(line.split(' '), { terminal: { columns: 500 } })).stderr

test.each([
  ['--cacert= ca.crt member list', 'cacert'],
  ['--cacert = ca.crt member list', 'cacert'],
  ['--cacert= ca.crt --cert= a.crt --key= a.key get k', 'cacert'],
  ['--context= --user= ann get k', 'user'],
  ['member --cacert= ca.crt list', 'cacert'],
  ['member list --user= ann', 'user'],
  ['put --user= ann k v', 'user'],
  ['lease grant --user= ann 60', 'user'],
  ['get k --limit= 3', 'limit'],
  ['ls --from= backup.db', 'from'],
])('%s names --%s', async (line, flag) => {
  const stderr = await stderrOf(line)
  expect(stderr).toContain(`write --${flag}=VALUE without spaces`)
  expect(stderr).not.toContain('Did you mean')
})

test.each([
  '--context= gte k',
  '--context= member list extra',
  '--limit= get k',
  'get --context= k --limit x',
  'get k --limit= --prefix',
  'put k -- --user= ann',
])('%s has another cause', async (line) => {
  expect(await stderrOf(line)).not.toContain('=VALUE')
})

test("the error, the last line and the exit code stay etcdctl's", async () => {
  const argv = ['--cacert=', 'ca.crt', 'member', 'list']
  const errorOf = (name: string) =>
    `Error: unknown command "ca.crt" for "${name}"\nRun '${name} --help' for usage.\n`
  const { code, stderr } = await run(argv)
  expect([code, stderr.slice(stderr.indexOf('\n') + 1)]).toEqual([1, errorOf('tsctl')])
  expect((await run(argv, { program: 'etcdctl' })).stderr).toBe(errorOf('etcdctl'))
})
