// Runs every command against a real kine and against the bundled server, which have the same keys
// at the same revisions. A command must give the same result on both, or refuse and name kine
// without having written anything. Its timeout is a minute, so a command that waits fails the test.

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import {
  commandsWithoutCluster,
  expectLineForEach,
  listCommandNames,
} from '../support/command-names.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithKine, startKine } from '../support/servers/real-kine.js'
import { type Case, cases, setUpLines } from './command-cases.js'

const otherCommands = [
  ...commandsWithoutCluster,
  // This reads a backup, which kine cannot have.
  'backup verify',
  // This needs a terminal. It shares its model with `ui`, which
  // test/connection/kine/kine.costly.test.ts runs.
  'browse',
]

test('every command has a case', async () => {
  expectLineForEach(await listCommandNames(), {
    lines: [...cases.map(({ line }) => line), ...otherCommands],
    remedy:
      'add a line to a list in test/conformance/command-cases.ts, or add the command to ' +
      '`commandsWithoutCluster` in test/support/command-names.ts',
  })
})

/** A server under test, with its second server and its folder. */
async function openSide(server: AsyncDisposable & { readonly endpoint: string }) {
  const other = await startEmbedded({ storage: 'memory' })
  const { dir, removeDir } = temporaryDir()
  await writeFile(path.join(dir, 'access.json'), '{"users":{},"roles":{}}')
  const names = { SELF: `http://${server.endpoint}`, OTHER: `http://${other.endpoint}`, DIR: dir }
  const env = { VISUAL: 'sed -i.old s/3/edited/', PATH: process.env.PATH ?? '' }

  async function runCase({ line, stdin = '', until, savesAs }: Omit<Case, 'outcome'>) {
    const flag = line.includes('--endpoints') ? '' : '--endpoints SELF '
    const argv = `${flag}${line}`
      .split(' ')
      .map((arg) => arg.replace(/SELF|OTHER|DIR/, (name) => names[name as keyof typeof names]))
    if (until === undefined) {
      const { code, stdout, stderr } = await run(argv, { connection: 'real', stdin, env })
      if (savesAs !== undefined) await writeFile(path.join(dir, savesAs), stdout)
      return { code, stdout: `${stdout}`, stderr }
    }
    const command = liveRun(argv, env)
    const code = await command.waitForOutput(until).then(
      () => 0,
      () => command.code,
    )
    command.interrupt()
    await command.code
    return { code, stdout: command.stdout(), stderr: command.stderr() }
  }

  const connections = await Promise.all([server, other].map((it) => connected(it.endpoint)))
  /** Returns the keys of both servers, read in the one form that every release of kine has. */
  async function readKeys() {
    const range = { key: Buffer.from('/'), range_end: Buffer.from('0') }
    const responses = await Promise.all(connections.map(({ kv }) => kv.range(range)))
    const lines = responses.map(({ kvs }) =>
      kvs
        .filter(({ key }) => !key.includes('.tsctl'))
        .map(({ key, value, lease }) => `${key}=${value}${lease === '0' ? '' : ' (leased)'}`),
    )
    return { lines, revisions: responses.map(({ header }) => header?.revision) }
  }

  async function close(): Promise<void> {
    await Promise.all(connections.map((connection) => connection.close()))
    await Promise.all([server, other].map((it) => it[Symbol.asyncDispose]()))
    await removeDir()
  }
  return { runCase, readKeys, close, connection: connections[0] }
}

describeWithKine('on kine', () => {
  let kine: Awaited<ReturnType<typeof openSide>>
  let etcd: typeof kine
  /** The PATH may have an older release, which may also refuse a range that is not a directory. */
  let hasKeyRanges: boolean | undefined

  beforeAll(async () => {
    kine = await openSide(await startKine())
    etcd = await openSide(await startEmbedded({ storage: 'memory' }))
    await etcd.connection?.lease.leaseGrant({ ID: '3600', TTL: '3600' })
    await etcd.runCase({ line: 'put /registry/health {"health":"true"}' })
    for (const line of setUpLines) {
      for (const side of [kine, etcd])
        expect(await side.runCase({ line })).toMatchObject({ code: 0 })
    }
    hasKeyRanges = await kine.connection?.abilities.has('keyRanges')
  })
  afterAll(() => Promise.all([kine?.close(), etcd?.close()]))

  test.for(cases)('$outcome: $line', async (it) => {
    const mayBeRefused = it.outcome === 'refused' || !hasKeyRanges
    const before = mayBeRefused ? await kine.readKeys() : undefined
    const actual = await kine.runCase(it)
    if (it.outcome === 'refused' || (!hasKeyRanges && actual.stderr.includes('upgrade kine'))) {
      expect(actual.stderr).toMatch(/the server at \S+ is kine, which does not support .+; .+/)
      expect(actual.stderr).not.toMatch(/may have been applied|retrying/)
      expect(actual.code).not.toBe(0)
      expect(await kine.readKeys()).toEqual(before)
      return
    }
    const expected = await etcd.runCase(it)
    expect([actual.code, expected.code], actual.stderr).toEqual([it.code ?? 0, it.code ?? 0])
    if (it.outcome === 'same') expect(actual).toEqual(expected)
    expect((await kine.readKeys()).lines).toEqual((await etcd.readKeys()).lines)
  })
})
