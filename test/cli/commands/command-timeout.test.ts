// Tests that every command that sends a single request gives up after --command-timeout if no
// server responds.
import { expect, test } from 'vitest'
import { lastLine, run } from '../../support/cli/run.js'

const commands = [
  'user add u:p',
  'user delete u',
  'user get u',
  'user list',
  'user passwd u',
  'user grant-role u r',
  'user revoke-role u r',
  'role add r',
  'role delete r',
  'role get r',
  'role list',
  'role grant-permission r read k',
  'role revoke-permission r k',
  'lease list',
  'lease timetolive 1',
  'lease keep-alive --once 1',
]

test('user, role and lease commands time out if no server responds', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=300ms']
  const errorLines = commands.map(async (line) => {
    const argv = [...line.split(' '), ...flags]
    // The input supplies the password for the commands that prompt for one.
    return lastLine(await run(argv, { connection: 'real', stdin: 'p\np\n' }))
  })
  expect(new Set(await Promise.all(errorLines))).toEqual(
    new Set(['Error: context deadline exceeded']),
  )
})
