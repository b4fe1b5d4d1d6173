// Where nobody answers, every command that asks one question ends with --command-timeout.
import { expect, test } from 'vitest'
import { lastLine, run } from '../framework/run.js'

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

test('users, roles and leases are not waited for without end', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=300ms']
  const answers = commands.map(async (line) => {
    const argv = [...line.split(' '), ...flags]
    // For the password of a user.
    return lastLine(await run(argv, { connection: 'real', stdin: 'p\np\n' }))
  })
  expect(new Set(await Promise.all(answers))).toEqual(new Set(['Error: context deadline exceeded']))
})
