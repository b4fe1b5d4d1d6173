// Tests what starts do to a damaged WAL, and what the salvage finds before and after them.
import { readFile, rm, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { silentLog } from '../../../src/platform/log.js'
import { run } from '../../support/cli/run.js'
import { hashFiles } from '../../support/disks/directory-contents.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import {
  createMember,
  editFile,
  loseRecord,
  type Member,
  puts,
} from '../../support/storage/member-directory.js'
import { framesOf, origin, reopenWal, state } from '../../support/storage/small-log.js'

async function salvage(member: Member) {
  await rm(member.target, { force: true })
  const { keys, notices, losses } = await member.salvage()
  return { keys, losses, notices: notices.join('\n') }
}

/** Returns the copy that the start names, or 'refused'. */
async function tryStart(dataDir: string, config = {}) {
  try {
    await using started = await startEmbedded({ dataDir, config })
    const warnings = started.log.map((line) => JSON.parse(line)).filter((it) => it.level === 'warn')
    return {
      copy: warnings.find((it) => it.copy)?.copy,
      revision: started.server.service.store.revision,
    }
  } catch (error) {
    expect(['damagedFile', 'unusableDataDir'], error.stack).toContain(error.code)
    return 'refused'
  }
}

const damages = {
  zeros: (content: Buffer, at: number) => content.fill(0, at, at + 512),
  sector: (content: Buffer, at: number) => damages.zeros(content, at - (at % 512)),
  noise: (content: Buffer, at: number) => content.fill('noise', at, at + 40),
  bit: (content: Buffer, at: number) => content.fill(content[at] ^ 4, at, at + 1),
  lostEnd: (content: Buffer, at: number) => content.fill(0, at),
  cut: (content: Buffer, at: number) => content.subarray(0, at),
}

test('a refused start leaves the same keys to salvage, and another keeps what it removes', async () => {
  const outcomes = new Set<string>()
  const scenario = fc.record({
    kind: fc.constantFrom(...Object.keys(damages)),
    stored: fc.integer({ min: 1, max: 9 }),
    // Counted from the end, where the repairs are.
    frame: fc.oneof(fc.integer({ min: 1, max: 4 }), fc.integer({ min: 1, max: 22 })),
    offset: fc.oneof(fc.constant(0), fc.nat(1000)),
  })
  const property = fc.asyncProperty(scenario, async ({ kind, stored, frame, offset }) => {
    const member = await createMember(puts(10), { stored })
    const intact = await readFile(member.wal)
    const damaged = damages[kind](intact, framesOf(intact).at(-frame).offset + offset)
    await writeFile(member.wal, damaged)
    const before = { files: hashFiles(member.dir), salvage: await salvage(member) }
    const result = await tryStart(member.dir)
    outcomes.add(result === 'refused' ? result : result.copy ? 'repaired' : 'started')
    if (result === 'refused') {
      expect(await tryStart(member.dir, { forceNewCluster: true })).toBe('refused')
      expect({ files: hashFiles(member.dir), salvage: await salvage(member) }).toEqual(before)
      return
    }
    await truncate(member.wal, damaged.length)
    const kept = await readFile(result.copy ?? member.wal)
    expect(damaged.findIndex((byte, at) => byte !== 0 && kept[at] !== byte)).toBe(-1)
  })
  await fc.assert(property, { numRuns: repetitions({ always: 40, all: 1000 }) })
  expect([...outcomes].sort()).toEqual(['refused', 'repaired', 'started'])
})

test('a torn last write needs no operator', async () => {
  const { dir, wal } = await createMember(puts(10), { stored: 2 })
  await loseRecord(wal, '<10>')
  expect(await tryStart(dir)).toEqual({ copy: `${wal}.broken`, revision: 9 })
  expect(await tryStart(dir)).toEqual({ copy: undefined, revision: 9 })
})

test('committed writes behind a lost sector are given up only with --unsafe-no-fsync', async () => {
  const { dir, wal } = await createMember(puts(10), { stored: 2 })
  await loseRecord(wal, '<6>')
  const read = await run(['get', 'k', '--prefix', '--from', dir])
  expect([read.code, read.stderr]).toEqual([
    1,
    expect.stringContaining('committed entries 6 to 10'),
  ])
  expect(await tryStart(dir)).toBe('refused')
  const result = await tryStart(dir, { unsafeNoFsync: true })
  expect(result).toEqual({ copy: `${wal}.broken`, revision: 5 })
})

test('--from reads a database that has the writes behind a lost sector', async () => {
  const { dir, wal } = await createMember(puts(10))
  await loseRecord(wal, '<6>')
  const { stdout } = await run(['get', 'k10', '--keys-only', '--from', dir])
  expect(`${stdout}`).toBe('k10\n\n')
})

describe.each(['whole', 'partial'])('the salvage after a repair with a %s copy', (kind) => {
  test('reads the copy until the member appends, and then only names it', async () => {
    const member = await createMember(puts(10), { stored: 2 })
    if (kind === 'partial') await writeFile(`${member.wal}.broken`, 'an earlier repair')
    await loseRecord(member.wal, '<6>')
    const { keys, losses } = await salvage(member)
    expect([...keys.keys()]).toContain('k10')

    const options = { files, log: silentLog, segmentBytes: 65_536 }
    const { wal } = await reopenWal(path.dirname(member.wal), origin, options)
    const notices = expect.stringMatching(/it was read from .*\.broken/)
    expect(await salvage(member)).toEqual({ keys, losses, notices })

    await wal.save(state(5, 3), [], true)
    await wal.close()
    const stale = await salvage(member)
    expect([...stale.keys.keys()]).toEqual(['k2', 'k3', 'k4', 'k5'])
    expect(stale.notices).toMatch(/\.broken has what a start cut off the WAL; it was not used/)
    expect(stale.notices).not.toContain('it was read from')
  })
})

test('etcd opens a directory that was repaired twice', needsEtcd, async () => {
  await using etcd = await startRealEtcd()
  await etcd.etcdctl(['put', 'k', 'v'])
  await etcd.stop()
  const dir = `${etcd.dir}/data`
  const wal = `${dir}/member/wal/0000000000000000-0000000000000000.wal`
  const maxClusterVersion = '3.4.0'
  for (const text of ['first', 'second']) {
    await truncate(wal, 32_768)
    await editFile(wal, (content) => content.fill(text, 16_384, 16_400))
    const { copy } = await tryStart(dir, { maxClusterVersion })
    expect(await readFile(copy, 'latin1')).toContain(text)
  }
  await etcd.start()
  expect(await etcd.etcdctl(['get', 'k'])).toBe('k\nv\n')
})
