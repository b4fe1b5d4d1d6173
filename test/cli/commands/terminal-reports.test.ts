// Tests what `lease list`, `user list` and `find` add on a terminal, and that pipes do not get it.
import { expect, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { failing, type RunOptions, run } from '../../support/cli/run.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const onTerminal = { terminal: { columns: 100 }, env: { NO_COLOR: '1' } }

/** Lease 9 has ended since it was listed. */
const leases = [
  {
    ID: '16',
    TTL: '86399',
    grantedTTL: '86400',
    keys: [...'gfedcba'].map((it) => Buffer.from(it)),
  },
  { ID: '9', TTL: '-1', grantedTTL: '0', keys: [] },
  { ID: '2', TTL: '59', grantedTTL: '65', keys: [] },
]
const lease = {
  leaseLeases: async () => ({ leases }),
  leaseTimeToLive: async ({ ID }: { ID: string }) => leases.find((it) => it.ID === ID),
}
const auth = {
  userList: async () => ({ users: ['ann', 'deleted'] }),
  async userGet({ name }: { name: string }) {
    if (name === 'deleted') throw new EtcdError('userNotFound')
    return { roles: ['dev', 'ops'] }
  },
}
const deny = failing(new EtcdError('permissionDenied'))
const denying = {
  connection: () => ({
    lease: { ...lease, leaseTimeToLive: deny },
    auth: { ...auth, userGet: deny },
  }),
}

/** `rows` has the lines without borders and padding, joined by semicolons. */
async function list(line: string, options: RunOptions = {}) {
  const { code, stdout, stderr } = await run(line.split(' '), {
    connection: () => ({ lease, auth }),
    ...options,
  })
  const lines = `${stdout}`.split('\n').map((it) =>
    it
      .replace(/^\+.*|\||\b0{14,}/g, '')
      .replace(/\s+/g, ' ')
      .trim(),
  )
  return { code, stderr, rows: lines.filter(Boolean).join('; ') }
}

test.each([
  [
    'lease list -w table',
    'ID REMAINING KEYS; 2 59s; 9 expired; 10 23h59m a; b; c; d; e; and 2 more',
    'ID; 10; 9; 2',
  ],
  [
    'lease list -w table --columns grantedTtl',
    'GRANTED TTL; 1m05s; 24h00m',
    'GRANTED TTL; 86400; 65',
  ],
  ['lease list -w table --columns keys', 'KEYS; a; b; c; d; e; f; g', 'KEYS; g; f; e; d; c; b; a'],
  ['lease list -w table --where ttl=59', 'ID REMAINING KEYS; 2 59s', 'ID; 2'],
  ['user list -w table', 'USER ROLES; ann dev, ops; deleted', 'USER; ann; deleted'],
])('%s on a terminal and in a pipe', async (line, shown, piped) => {
  expect(await list(line, onTerminal)).toEqual({ code: 0, stderr: '', rows: shown })
  expect(await list(line)).toEqual({ code: 0, stderr: '', rows: piped })
})

test('user list has the roles when they are named', async () => {
  expect((await list('user list --where roles=ops')).rows).toBe('ann')
  expect((await list('user list --columns roles -w jsonl')).rows).toBe(
    '{"roles":["dev","ops"]}; {"roles":[]}',
  )
})

test.each([
  ['lease list', 'keys', 'ID; 2; 9; 10'],
  ['user list', 'roles', 'USER; ann; deleted'],
])('a denied lookup fails %s only if %s is named', async (line, column, rows) => {
  const options = { ...onTerminal, ...denying }
  const stderr = expect.stringContaining(`${column} are not shown`)
  expect(await list(`${line} -w table --strict`, options)).toEqual({ code: 0, rows, stderr })
  for (const flag of [`--columns ${column}`, `--where ${column}=a`])
    expect((await list(`${line} -w table ${flag}`, options)).code).toBe(1)
  for (const format of ['simple', 'csv'])
    expect(await list(`${line} -w ${format}`, options)).toMatchObject({ code: 0, stderr: '' })
})

test('find --sort-by size shows the size only to a reader', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const serverRows = async (line: string, options = {}) =>
    (await list(`${line} --endpoints ${server.endpoint}`, { connection: 'real', ...options })).rows
  await serverRows('put k value')
  for (const flag of ['-w simple', '-w table']) {
    expect(await serverRows(`find --sort-by size ${flag}`, onTerminal)).toContain('5 B')
    expect(await serverRows(`find --sort-by size ${flag}`)).toBe(await serverRows(`find ${flag}`))
  }
  for (const flag of ['-0', '-w csv', '--long=false'])
    expect(await serverRows(`find --sort-by size ${flag}`, onTerminal)).toBe(
      await serverRows(`find ${flag}`, onTerminal),
    )
})
