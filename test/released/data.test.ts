// Data that released versions stored opens whole, and gives the answers that they gave: directories
// of a member that was stopped and of one that was killed, a snapshot; and where the release had
// them, exports, contexts and the state of a watch.
import { execFile } from 'node:child_process'
import { copyFile, mkdir, mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tsctl } from '../conformance/tools.js'
import { type Embedded, startEmbedded } from '../support/embedded.js'
import { type Release, releases } from './releases.js'

let dir = ''
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'released-'))
})
afterAll(() => rm(dir, { recursive: true, force: true }))

async function unpacked({ name, folder }: Release, which: 'stopped' | 'killed'): Promise<string> {
  const to = path.join(dir, name, which)
  await mkdir(to, { recursive: true })
  await promisify(execFile)('tar', ['-xzf', path.join(folder, `${which}.tar.gz`), '-C', to])
  return to
}

/** Each start is an election, so the term is the one number that differs. */
const withoutTerm = (text: string): string => text.replace(/"raft_term":\d+/g, '"raft_term":0')

type Env = Record<string, string>

async function printed({ folder }: Release, line: string, env: Env = {}): Promise<string> {
  const words = line.split(' ').map((word) => {
    return word === 'FILE' ? path.join(folder, 'snapshot.db') : word.replace('DIR', folder)
  })
  const { code, stdout, lastError } = await tsctl.run(words, env)
  expect(`${code} ${lastError}`, line).toBe('0 ')
  return stdout
}

const pairs = (text: string) => JSON.parse(text).kvs

describe.each(releases)('data of $name', (release) => {
  const { folder, answers } = release

  test('a member that was killed has all that it had acknowledged, and its users', async () => {
    await using server = await startEmbedded({ dataDir: await unpacked(release, 'killed') })
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'root:secret' }
    for (const [line, expected] of Object.entries(answers.killed)) {
      const now = (await printed(release, line, env)).replaceAll(server.endpoint, 'ENDPOINT')
      const then = expected.replace(/127\.0\.0\.1:\d+/g, 'ENDPOINT')
      expect(withoutTerm(now), line).toBe(withoutTerm(then))
    }
  })

  describe('a member that was stopped', () => {
    let server: Embedded
    let env: Env
    beforeAll(async () => {
      server = await startEmbedded({ dataDir: await unpacked(release, 'stopped') })
      env = { ETCDCTL_ENDPOINTS: server.endpoint }
    })
    afterAll(() => server[Symbol.asyncDispose]())

    test('lets a watch go on behind its state', async () => {
      for (const [line, expected] of Object.entries(answers.watches ?? {})) {
        const [, file = ''] = /DIR\/(\S+)/.exec(line) ?? []
        const copy = path.join(dir, file)
        await copyFile(path.join(folder, file), copy)
        expect(await printed(release, line.replace(`DIR/${file}`, copy), env)).toBe(expected)
      }
    })

    test('serves its keys and takes new ones', async () => {
      const value = 'get app/10 --print-value-only'
      expect(await printed(release, value, env)).toBe('fourth\n')
      expect(await printed(release, `${value} --rev ${revisionOfThird(release)}`, env)).toBe(
        'third\n',
      )
      const line = 'put app/10 fifth --prev-kv'
      expect(await printed(release, line, env)).toBe('OK\napp/10\nfourth\n')
    })
  })

  test('a snapshot prints what it printed', async () => {
    for (const [line, expected] of Object.entries(answers.snapshot)) {
      expect(await printed(release, line), line).toBe(expected)
    }
  })

  test('a snapshot is restored whole', async () => {
    const dataDir = path.join(dir, release.name, 'restored')
    await printed(release, `snapshot restore FILE --data-dir ${dataDir}`)
    await using server = await startEmbedded({ dataDir })
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const before = answers.snapshot['get  --from-key -w json --snapshot FILE'] ?? ''
    expect(pairs(await printed(release, 'get  --from-key -w json', env))).toEqual(pairs(before))
  })
})

/** It was written just before the fourth value. */
function revisionOfThird({ answers }: Release): number {
  const key = Buffer.from('app/10').toString('base64')
  const all = pairs(answers.snapshot['get  --from-key -w json --snapshot FILE'] ?? '')
  return all.find((pair: { key: string }) => pair.key === key).mod_revision - 1
}

describe.each(releases.filter(({ answers }) => answers.files !== undefined))(
  'files of $name',
  (release) => {
    const { folder, answers } = release

    test('exports and contexts print what they printed', async () => {
      const env = { XDG_CONFIG_HOME: path.join(folder, 'config') }
      for (const [line, expected] of Object.entries(answers.files ?? {})) {
        expect(await printed(release, line, env), line).toBe(expected)
      }
    })

    test('every form of an export is written as it was', async () => {
      const withoutSource = (text: string): string => text.replace(/("from":|from: )[^,\n]*/, '')
      const command = 'export conf --from FILE'
      const exported = path.join(dir, release.name, 'exported')
      await printed(release, `${command} --to-dir ${exported}`)
      const written = {
        'conf.jsonl': await printed(release, command),
        'conf.yaml': await printed(release, `${command} --format yaml`),
        'conf/%export.jsonl': await readFile(path.join(exported, '%export.jsonl'), 'utf8'),
      }
      for (const [file, text] of Object.entries(written)) {
        const recorded = await readFile(path.join(folder, file), 'utf8')
        expect(withoutSource(text), file).toBe(withoutSource(recorded))
      }
    })

    test('contexts are written as they were', async () => {
      const env = { XDG_CONFIG_HOME: path.join(dir, release.name, 'config') }
      const prod = '--endpoints https://10.0.0.1:2379 --user root --protect /orders/'
      await printed(release, `context set prod ${prod}`, env)
      await printed(release, 'context set dev --endpoints http://127.0.0.1:2379 --read-only', env)
      await printed(release, 'context use dev', env)
      const written = await readFile(path.join(env.XDG_CONFIG_HOME, 'tsctl/config.yaml'), 'utf8')
      expect(written).toBe(await readFile(path.join(folder, 'config/tsctl/config.yaml'), 'utf8'))
    })

    test('every form of an export is imported as it was', async () => {
      await using server = await startEmbedded({ storage: 'memory' })
      const env = { ETCDCTL_ENDPOINTS: server.endpoint }
      for (const form of ['conf.jsonl', 'conf.yaml', 'conf']) {
        await printed(release, `import DIR/${form}`, env)
        const now = await printed(release, 'get conf/ --prefix', env)
        expect(now, form).toBe('conf/db/host\na.example\nconf/db/port\n0644\nconf/mode\n1.10\n')
        await printed(release, 'del conf/ --prefix', env)
      }
    })
  },
)
