// Tests that a start which fails leaves every file as it was. Each old directory has work for the
// write step: a torn WAL, a damaged .snap file, a temporary file, and certificates to generate.
import { once } from 'node:events'
import { rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  rewriteDatabase,
  withLockedDatabase,
} from '../../src/data/snapshot/member/stopped-member.js'
import { systemFiles as files } from '../../src/platform/files/files.js'
import { systemClock as clock } from '../../src/platform/time/clock.js'
import { sortByKey } from '../../src/storage/bucket-items.js'
import { encodeMember } from '../../src/storage/schema.js'
import { run } from '../support/cli/run.js'
import { hashFiles } from '../support/disks/directory-contents.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { binary } from '../support/programs/program.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { runTsctl } from '../support/servers/server-process.js'
import {
  createMember,
  editFile,
  loseRecord,
  type Member,
  overwrite,
  puts,
  zeroAround,
} from '../support/storage/member-directory.js'

const tsctl = binary === undefined ? run : runTsctl
const freeUrl = 'http://127.0.0.1:0'
const freeTlsUrl = 'https://127.0.0.1:0'

/** The database has the keys up to k11, and the WAL those up to k20. */
async function createCrashedMember(): Promise<Member> {
  const member = await createMember(puts(20), { stored: 10, voters: 2 })
  await editFile(member.wal, (content) =>
    content.fill(1, content.length - 600, content.length - 500),
  )
  await writeFile(`${member.dir}/member/snap/db.tmp.1`, 'unfinished')
  await writeFile(`${member.dir}/member/snap/0000000000000002-0000000000000005.snap`, 'damaged')
  return member
}

async function occupyUrl(): Promise<string> {
  const server = net.createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return `http://127.0.0.1:${server.address().port}`
}

const store = ({ dir }: Member, bucket: string, key: string, value: string) =>
  withLockedDatabase(dir, { files, clock }, (database) =>
    rewriteDatabase(
      database,
      { files, clock },
      {
        [bucket]: (items) =>
          sortByKey([...items, { key: Buffer.from(key), value: Buffer.from(value) }]),
      },
    ),
  )

/** `prepare` damages the member, or returns flags. */
type Failure = [name: string, error: RegExp, prepare: (member: Member) => unknown]

const portFailures = ['peer', 'client', 'client-http', 'metrics'].flatMap((kind): Failure[] => {
  const flag = `--listen-${kind}-urls`
  const withoutTls = ['--auto-tls=false', '--peer-auto-tls=false']
  return [
    [`a busy ${kind} port`, /address already in use/, async () => [`${flag}=${await occupyUrl()}`]],
    [`a ${kind} port without its TLS`, /cert-file/, () => [`${flag}=${freeTlsUrl}`, ...withoutTls]],
  ]
})

const tlsFiles = {
  'cert-file': 'server.crt',
  'key-file': 'server.key',
  'trusted-ca-file': 'ca.crt',
  'peer-cert-file': 'server.crt',
  'peer-key-file': 'server.key',
  'peer-trusted-ca-file': 'ca.crt',
  'peer-client-cert-file': 'client.crt',
  'peer-client-key-file': 'client.key',
}
const tlsFlags = Object.entries(tlsFiles).map(([flag, name]) => `--${flag}=${tlsFixture(name)}`)

const flagFailures: Failure[] = [
  ...portFailures,
  ...[...Object.keys(tlsFiles), 'client-crl-file', 'peer-crl-file'].map(
    (flag): Failure => [
      `a missing --${flag}`,
      /missing\.pem/,
      () => [...tlsFlags, `--${flag}=missing.pem`],
    ],
  ),
  [
    'the key of another certificate',
    /is not the private key/,
    () => [...tlsFlags, `--key-file=${tlsFixture('client.key')}`],
  ],
  [
    'a missing token key',
    /--auth-token/,
    () => ['--auth-token=jwt,priv-key=missing.pem,sign-method=RS256'],
  ],
  ['a restriction without a CA', /needs --trusted-ca-file/, () => ['--client-cert-auth']],
  ['one URL for two flags', /cannot bind both/, () => [`--listen-client-http-urls=${freeUrl}`]],
  [
    'a peer port with and without TLS',
    /same address/,
    () => ['--listen-peer-urls=http://127.0.0.1:1,https://127.0.0.1:1'],
  ],
]

const newMemberFailures: Failure[] = [
  [
    'an unlisted name',
    /couldn't find local name/,
    () => ['--initial-cluster=x=http://localhost:2380'],
  ],
  [
    'an unlisted peer URL',
    /but missing from/,
    () => ['--initial-cluster=default=http://127.0.0.1:1'],
  ],
  [
    'no cluster to join',
    /cannot fetch cluster info/,
    async () => [
      '--initial-cluster-state=existing',
      `--initial-cluster=default=http://localhost:2380,other=${await occupyUrl()}`,
    ],
  ],
]

const learner = {
  id: 0xb1n,
  name: 'b',
  isLearner: true,
  peerUrls: ['http://127.0.0.1:1'],
  clientUrls: [],
}

const databaseFailures: Failure[] = [
  ['a missing page', /snap\/db is damaged/, ({ db }) => zeroAround(db, '<5>')],
  ['no meta page', /snap\/db is damaged/, ({ db }) => editFile(db, (it) => it.fill(0, 0, 8192))],
  [
    'a cut database',
    /snap\/db is damaged/,
    ({ db }) => editFile(db, (it) => it.subarray(0, 12_288)),
  ],
  ['no database', /snap\/db( is missing|: no such file)/, ({ db }) => rm(db)],
]

const dataFailures: Failure[] = [
  ...databaseFailures,
  ['a changed byte in the WAL', /wal is damaged/, ({ wal }) => overwrite(wal, '<15>', '<51>')],
  ['zeros before the checkpoint', /entries 6 to 21.*doctor/, ({ wal }) => loseRecord(wal, '<5>')],
  ['zeros after the checkpoint', /the committed entries/, ({ wal }) => loseRecord(wal, '<15>')],
  ['a cut WAL', /but the WAL .* ends at/, ({ wal }) => editFile(wal, (it) => it.subarray(0, 4001))],
  ['no WAL', /there is no WAL/, ({ wal }) => rm(wal)],
  ['another --wal-dir', /check --wal-dir/, ({ parent }) => [`--wal-dir=${parent}/wal`]],
  ['a newer storage version', /3\.99/, (it) => store(it, 'meta', 'storageVersion', '3.99.0')],
  [
    'a newer cluster',
    /invalid downgrade/,
    (it) => store(it, 'cluster', 'clusterVersion', '3.99.0'),
  ],
  [
    'too many learners',
    /too many learner/,
    async (it) => {
      await store(it, 'members', 'b1', encodeMember(learner))
      return ['--max-learners=0']
    },
  ],
]

async function expectNoChange(member: Member, args: string[], [, error, prepare]: Failure) {
  const flags = (await prepare(member)) ?? []
  const before = hashFiles(member.parent)
  const { code, stderr } = await tsctl([...args, `--data-dir=${member.dir}`, ...flags])
  expect([code, stderr]).toEqual([1, expect.stringMatching(error)])
  expect(hashFiles(member.parent)).toEqual(before)
}

const serverArgs = [
  ...['server', '--log-level=error', '--auto-tls', '--peer-auto-tls'],
  ...[`--listen-client-urls=${freeUrl}`, `--listen-peer-urls=${freeUrl}`],
]

describe('a failed start changes nothing', () => {
  test.for([...flagFailures, ...newMemberFailures])('a new member with %s', async (failure) => {
    const member = await createMember([])
    await rm(member.dir, { recursive: true })
    await expectNoChange(member, serverArgs, failure)
  })

  test.for([...flagFailures, ...dataFailures])('a restart with %s', async (failure) => {
    await expectNoChange(await createCrashedMember(), serverArgs, failure)
  })

  test.for([...flagFailures, ...dataFailures])('--force-new-cluster with %s', async (failure) => {
    const args = [...serverArgs, '--force-new-cluster']
    await expectNoChange(await createCrashedMember(), args, failure)
  })
})

test('a start that succeeds does all that work', async () => {
  const { dir } = await createCrashedMember()
  const config = { forceNewCluster: true, autoTls: true, peerAutoTls: true }
  await using started = await startEmbedded({ dataDir: dir, config })
  expect(started.server.service.membership.size).toBe(1)
  await started.stop()
  expect(
    Object.keys(hashFiles(dir))
      .filter((name) => /broken|cert|tmp/.test(name))
      .sort(),
  ).toEqual([
    'fixtures/client/cert.pem',
    'fixtures/peer/cert.pem',
    'member/snap/0000000000000002-0000000000000005.snap.broken',
    'member/wal/0000000000000000-0000000000000000.wal.broken',
  ])
})

describe('defrag --data-dir', () => {
  test.for(databaseFailures)('changes nothing if it meets %s', async (failure) => {
    await expectNoChange(await createMember(puts(20)), ['defrag'], failure)
  })

  test('keeps a database whose last commit it may be unable to read', async () => {
    const { dir, db } = await createMember(puts(20))
    await editFile(db, (content) => content.fill(0, 4096, 8192))
    const damaged = await files.readFile(db)
    const { code, stderr } = await run(['defrag', '--data-dir', dir])
    const [, copy = ''] = /is kept as (.*)/.exec(stderr) ?? []
    expect([code, await files.readFile(copy)]).toEqual([0, damaged])
    expect(await run(['defrag', '--data-dir', dir])).toMatchObject({ code: 0, stderr: '' })
  })
})
