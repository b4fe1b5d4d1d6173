// Tests the guide's remedy for a full database on three members with TLS and a password.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { root } from '../../../conformance/routes/logins.js'
import { startMembers } from '../../../conformance/routes/members.js'
import { run } from '../../../support/cli/run.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import type { Program } from '../../../support/servers/cluster.js'
import { needsEtcd } from '../../../support/servers/real-etcd.js'

const guide = readFileSync(
  new URL('../../../../docs/guides/database-size.md', import.meta.url),
  'utf8',
)
const remedy = /\$ tsctl (defrag .*--disarm)/.exec(guide)?.[1] ?? ''

/** The name in this certificate is no user, so every call needs the password. */
const flags = {
  cacert: tlsFixture('ca.crt'),
  cert: tlsFixture('server.crt'),
  key: tlsFixture('server.key'),
  user: `${root.name}:${root.password}`,
}

async function fillAndRepair(server: Program): Promise<void> {
  await using members = await startMembers({
    server,
    login: { name: 'TLS and a password', flags },
    isOpen: true,
    enablesAuth: false,
    overrides: { flags: ['--quota-backend-bytes=1000000', '--bcrypt-cost=4'] },
  })
  const [{ connection, advertisedUrl }] = members.all
  const globals = Object.entries({ ...flags, endpoints: advertisedUrl }).map(
    ([name, value]) => `--${name}=${value}`,
  )
  const withGlobals = (line: string) =>
    run([...line.split(' '), ...globals], { connection: 'real' })
  const request = { key: Buffer.from('k'), value: Buffer.alloc(50_000) }
  await expect(async () => {
    for (;;) await connection.kv.put(request)
  }).rejects.toMatchObject({ code: 'noSpace' })
  expect((await withGlobals('put k v')).code).toBe(1)

  const { code, stdout, stderr } = await withGlobals(remedy)
  expect([code, stderr]).toEqual([0, ''])
  expect(`${stdout}`).toMatch(/^compacted .*\n(Finished .*\n){3}Disarmed the alarm NOSPACE\n$/)
  expect(await withGlobals(remedy)).toMatchObject({ code: 0 })
  for (const member of members.all) {
    const { prev_kv } = await member.connection.kv.put({ ...request, prev_kv: true })
    expect(prev_kv?.value.length).toBe(request.value.length)
  }
  expect((await connection.maintenance.alarm({})).alarms).toEqual([])
}

test('a full cluster of the bundled server takes writes again', () => fillAndRepair('tsctl'))

test('a full cluster of etcd takes writes again', needsEtcd, () => fillAndRepair('etcd'))
