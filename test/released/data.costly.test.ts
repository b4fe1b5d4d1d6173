// These tests check that data stored by released versions opens in full and produces the recorded
// output. They cover the data directories of a stopped and of a killed member, a snapshot and, if
// the release had them, exports, contexts and watch state files.
import { copyFile, readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tsctl } from '../support/cli/tools.js'
import { TokenClient } from '../support/clients/token-client.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { binary } from '../support/programs/program.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { startServerProcess } from '../support/servers/server-process.js'
import { unpackArchive } from './archive.js'
import { type Release, releases } from './releases.js'

const dir = suiteDir()

const unpack = ({ name, folder }: Release, which: 'stopped' | 'killed'): Promise<string> =>
  unpackArchive(path.join(folder, `${which}.tar.gz`), { to: path.join(dir, name, which) })

/** Starts the server in this process, unless the single executable is under test. */
const startOn = (dataDir: string) =>
  binary === undefined ? startEmbedded({ dataDir }) : startServerProcess([`--data-dir=${dataDir}`])

/** Every start triggers an election, so the Raft term is the only number that differs. */
const withoutTerm = (text: string): string => text.replace(/"raft_term":\d+/g, '"raft_term":0')

type Env = Record<string, string>

async function outputOf({ folder }: Release, line: string, env: Env = {}): Promise<string> {
  const args = line.split(' ').map((arg) => {
    return arg === 'FILE' ? path.join(folder, 'snapshot.db') : arg.replace('DIR', folder)
  })
  const { code, stdout, lastError } = await tsctl.run(args, env)
  expect(`${code} ${lastError}`, line).toBe('0 ')
  return stdout
}

const parseKvs = (text: string) => JSON.parse(text).kvs

describe.each(releases)('data of $name', (release) => {
  const { folder, answers } = release

  test('a killed member retains all acknowledged writes and its users', async () => {
    await using server = await startOn(await unpack(release, 'killed'))
    // The recorded password hash has the default cost, so the commands share one login.
    await using client = new TokenClient(server.port)
    const token = await client.logIn('root', 'secret')
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_AUTH_JWT_TOKEN: token }
    for (const [line, expected] of Object.entries(answers.killed)) {
      const actual = (await outputOf(release, line, env)).replaceAll(server.endpoint, 'ENDPOINT')
      const recordedOutput = expected.replace(/127\.0\.0\.1:\d+/g, 'ENDPOINT')
      expect(withoutTerm(actual), line).toBe(withoutTerm(recordedOutput))
    }
  })

  describe('a stopped member', () => {
    let server: Awaited<ReturnType<typeof startOn>>
    let env: Env
    beforeAll(async () => {
      server = await startOn(await unpack(release, 'stopped'))
      env = { ETCDCTL_ENDPOINTS: server.endpoint }
    })
    afterAll(() => server[Symbol.asyncDispose]())

    test('resumes a watch from its state file', async () => {
      for (const [line, expected] of Object.entries(answers.watches ?? {})) {
        const [, file = ''] = /DIR\/(\S+)/.exec(line) ?? []
        const copy = path.join(dir, release.name, file)
        // Later releases keep a record beside the state file, whose name includes that file's.
        for (const name of (await readdir(folder)).filter((it) => it.includes(file)))
          await copyFile(path.join(folder, name), path.join(dir, release.name, name))
        expect(await outputOf(release, line.replace(`DIR/${file}`, copy), env)).toBe(expected)
      }
    })

    test('serves its keys and accepts new writes', async () => {
      const value = 'get app/10 --print-value-only'
      expect(await outputOf(release, value, env)).toBe('fourth\n')
      expect(await outputOf(release, `${value} --rev ${revisionOfThird(release)}`, env)).toBe(
        'third\n',
      )
      const line = 'put app/10 fifth --prev-kv'
      expect(await outputOf(release, line, env)).toBe('OK\napp/10\nfourth\n')
    })
  })

  test('a snapshot produces the recorded output', async () => {
    for (const [line, expected] of Object.entries(answers.snapshot)) {
      expect(await outputOf(release, line), line).toBe(expected)
    }
  })

  test('a snapshot is restored in full', async () => {
    const dataDir = path.join(dir, release.name, 'restored')
    await outputOf(release, `snapshot restore FILE --data-dir ${dataDir}`)
    await using server = await startOn(dataDir)
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const before = answers.snapshot['get  --from-key -w json --snapshot FILE'] ?? ''
    expect(parseKvs(await outputOf(release, 'get  --from-key -w json', env))).toEqual(
      parseKvs(before),
    )
  })
})

/**
 * Returns the revision of the third value of `app/10`, which was written just before the fourth.
 */
function revisionOfThird({ answers }: Release): number {
  const key = Buffer.from('app/10').toString('base64')
  const all = parseKvs(answers.snapshot['get  --from-key -w json --snapshot FILE'] ?? '')
  return all.find((kv: { key: string }) => kv.key === key).mod_revision - 1
}

describe.each(releases.filter(({ answers }) => answers.files !== undefined))(
  'files of $name',
  (release) => {
    const { folder, answers } = release

    test('exports and contexts produce the recorded output', async () => {
      const env = { XDG_CONFIG_HOME: path.join(folder, 'config') }
      for (const [line, expected] of Object.entries(answers.files ?? {})) {
        expect(await outputOf(release, line, env), line).toBe(expected)
      }
    })

    test('every export format is written as in the release', async () => {
      const withoutSource = (text: string): string => text.replace(/("from":|from: )[^,\n]*/, '')
      const command = 'export conf --from FILE'
      const exported = path.join(dir, release.name, 'exported')
      await outputOf(release, `${command} --to-dir ${exported}`)
      const written = {
        'conf.jsonl': await outputOf(release, command),
        'conf.yaml': await outputOf(release, `${command} --format yaml`),
        'conf/%export.jsonl': await readFile(path.join(exported, '%export.jsonl'), 'utf8'),
        ...((await readdir(path.join(folder, 'conf'))).includes('.tsctl-files') && {
          'conf/.tsctl-files': await readFile(path.join(exported, '.tsctl-files'), 'utf8'),
        }),
      }
      for (const [file, text] of Object.entries(written)) {
        const recorded = await readFile(path.join(folder, file), 'utf8')
        expect(withoutSource(text), file).toBe(withoutSource(recorded))
      }
    })

    test('the contexts file is written as in the release', async () => {
      const env = { XDG_CONFIG_HOME: path.join(dir, release.name, 'config') }
      const prod = '--endpoints https://10.0.0.1:2379 --user root --protect /orders/'
      await outputOf(release, `context set prod ${prod}`, env)
      await outputOf(release, 'context set dev --endpoints http://127.0.0.1:2379 --read-only', env)
      await outputOf(release, 'context use dev', env)
      const written = await readFile(path.join(env.XDG_CONFIG_HOME, 'tsctl/config.yaml'), 'utf8')
      expect(written).toBe(await readFile(path.join(folder, 'config/tsctl/config.yaml'), 'utf8'))
    })

    test('every export format of the release can be imported', async () => {
      await using server = await startEmbedded({ storage: 'memory' })
      const env = { ETCDCTL_ENDPOINTS: server.endpoint }
      for (const form of ['conf.jsonl', 'conf.yaml', 'conf']) {
        await outputOf(release, `import DIR/${form}`, env)
        const actual = await outputOf(release, 'get conf/ --prefix', env)
        expect(actual, form).toBe('conf/db/host\na.example\nconf/db/port\n0644\nconf/mode\n1.10\n')
        await outputOf(release, 'del conf/ --prefix', env)
      }
    })
  },
)
