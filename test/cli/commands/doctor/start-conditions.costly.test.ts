// Tests what `doctor --from` reports about undamaged files, and what it claims to have checked.
// test/simulation/stopped-member/ compares these verdicts with a real etcd.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import {
  type FileSystemStat,
  type Files,
  systemFiles,
} from '../../../../src/platform/files/files.js'
import { ConfState } from '../../../../src/protocol/etcd/gen/raft.js'
import { toRaftSnapshot, writeRaftSnapshot } from '../../../../src/storage/snap-file.js'
import { run } from '../../../support/cli/run.js'
import {
  alarm,
  createMember,
  type Member,
  put,
  puts,
} from '../../../support/storage/member-directory.js'

async function runDoctor({ dir }: Member, files: Files = systemFiles) {
  const { code, stdout } = await run(['doctor', '--from', dir, '-w', 'json'], { files })
  const rows: { step: string; problem?: string; seen: string; remedy?: string }[] = JSON.parse(
    `${stdout}`,
  )
  return { code, rows, problems: rows.flatMap(({ problem }) => problem ?? []) }
}

function withDisk(sizeBytes: number, state: Partial<FileSystemStat> = {}): Files {
  const space = { availableBytes: sizeBytes, freeBytes: sizeBytes }
  const fileSystem = { ...space, freeInodes: undefined, isReadOnly: false, ...state }
  return { ...systemFiles, statFileSystem: async () => fileSystem }
}

test.each([
  ['space for two WAL segments', withDisk(130e6), []],
  ['space for one WAL segment', withDisk(100e6), ['fullDisk']],
  ['no inodes', withDisk(1e9, { freeInodes: 1 }), ['noInodes']],
  ['a read-only mount', withDisk(1e9, { isReadOnly: true }), ['readOnlyDisk']],
])('a file system with %s', async (_, files, problems) => {
  const member = await createMember(puts(4))
  expect(await runDoctor(member, files)).toMatchObject({ code: problems.length, problems })
})

test('a WAL segment that is already allocated needs no space', async () => {
  const member = await createMember(puts(4))
  const temp = `${member.dir}/member/wal/0.tmp`
  await writeFile(temp, '')
  const posix = { uid: 0, gid: 0, device: 0n }
  const stat: Files['stat'] = async (file) => {
    const result = await systemFiles.stat(file)
    return result && file === temp
      ? { ...result, posix: { ...posix, ...result.posix, allocatedBytes: 64e6 } }
      : result
  }
  expect((await runDoctor(member, { ...withDisk(100e6), stat })).problems).toEqual([])
})

/** Creates a member with a Raft snapshot, whose v2 store has `keys`. */
async function createPurgedMember(...keys: string[]): Promise<Member> {
  const member = await createMember(puts(30), { purged: 10, snapshot: 15 })
  const confState = ConfState.fromPartial({ voters: [0xa1n] })
  const tree = { members: [{ id: 0xa1n, peerUrls: [], isLearner: false }], removedIds: [] }
  const snapshot = toRaftSnapshot({ index: 16, term: 2, confState, tree })
  const store = JSON.parse(`${snapshot.data}`)
  for (const key of keys) store.Root.Children[1].Children[key] = { Value: '', Children: null }
  const data = Buffer.from(JSON.stringify(store))
  await writeRaftSnapshot(
    `${member.dir}/member/snap`,
    { ...snapshot, data },
    { files: systemFiles },
  )
  return member
}

test('the verdict says that the values before a purged WAL were not verified', async () => {
  const { dir } = await createPurgedMember()
  const { code, stdout } = await run(['doctor', '--from', dir], { terminal: { columns: 200 } })
  expect([code, `${stdout}`]).toEqual([0, expect.stringMatching(/Not measured: values/)])
  expect(`${stdout}`).toContain('those of revisions 12 to 30 match the WAL')
})

test('v2 keys cause a warning, and no later version is recommended', async () => {
  const { code, rows, problems } = await runDoctor(await createPurgedMember('network'))
  expect([code, problems]).toEqual([0, ['v2Keys']])
  expect(rows.find(({ step }) => step === 'version')?.seen).toContain('3.6 and later cannot')
})

test.each([
  ['PUT', '/0/members/a1/attributes', 0, []],
  ['PUT', '/0/version', 0, []],
  ['QGET', '', 0, ['v2Reads']],
  ['DELETE', '/1/network', 0, ['v2Writes']],
])('the v2 request %s %s in the WAL', async (Method, Path, code, problems) => {
  const member = await createMember([...puts(4), { v2: { ID: '1', Method, Path } }])
  expect(await runDoctor(member)).toMatchObject({ code, problems })
})

test('the remedy for more v2 keys than it names says to repeat it', async () => {
  const { rows } = await runDoctor(await createPurgedMember(...'abcdefghijk'))
  expect(rows.find(({ problem }) => problem === 'v2Keys')?.remedy).toContain('repeat these steps')
})

test.each([
  ['a stored CORRUPT alarm', [alarm(1, 2)], {}, 1, ['corrupt']],
  ['a stored NOSPACE alarm', [alarm(1)], {}, 0, ['noSpace']],
  ['an alarm that only the WAL has', [alarm(1, 2)], { stored: 3 }, 1, ['corrupt']],
  ['an alarm that the WAL disarms', [alarm(1, 2), alarm(2, 2)], { stored: 4, committed: 4 }, 0, []],
  ['an uncommitted alarm', [alarm(1, 2)], { voters: 3, stored: 3, committed: 3 }, 0, []],
])('%s', async (_, requests, options, code, problems) => {
  const member = await createMember([...puts(4), ...requests], options)
  expect(await runDoctor(member)).toMatchObject({ code, problems })
})

test('a difference that an alarm can explain is a warning to compare the members', async () => {
  const requests = [...puts(9), alarm(1), put('rejected', 'x'), alarm(2)]
  const storedRequests = [...puts(9), put('rejected', 'x')]
  const { code, rows } = await runDoctor(
    await createMember(requests, { voters: 3, storedRequests }),
  )
  expect([code, rows.find(({ problem }) => problem === 'differentValues')]).toMatchObject([
    0,
    { seen: expect.stringContaining('revision 10'), remedy: expect.stringMatching(/^.*hashkv/) },
  ])
})

test('etcd is not said to fail on a database from before a Raft snapshot without a file', async () => {
  const { rows } = await runDoctor(await createMember(puts(20), { stored: 5, snapshot: 15 }))
  expect(rows[0]?.seen).toContain('etcd starts and replays the old WAL')
})

test.each([
  [1, 0, 'differentValues'],
  [3, 1, 'wrongValues'],
])(
  'a transaction that was applied despite a failed read, with %i voters',
  async (voters, code, problem) => {
    const write = put('k', 'x')
    const read = { key: Buffer.from('k'), revision: '99' }
    const txn = { success: [{ request_range: read }, { request_put: write.put }] }
    const storedRequests = [...puts(9), write, ...puts(12, 11)]
    const member = await createMember([...puts(9), { txn }, ...puts(12, 11)], {
      voters,
      storedRequests,
    })
    expect(await runDoctor(member)).toMatchObject({ code, problems: [problem] })
  },
)
