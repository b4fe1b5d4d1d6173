// Tests the undo command that a write prints. It must work when another cluster is the current
// context, and after the affected history has been compacted.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, statSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { withMember } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

const folder = mkdtempSync('/tmp/tsctl-undo-')
const env = { XDG_CONFIG_HOME: folder, XDG_STATE_HOME: `${folder}/state` }
const undoDir = `${env.XDG_STATE_HOME}/tsctl`
const everything = { key: openEnd, range_end: openEnd }
let here: EmbeddedServer
let there: EmbeddedServer

beforeAll(async () => {
  ;[here, there] = await Promise.all([
    startEmbedded({ storage: 'memory' }),
    startEmbedded({ storage: 'memory' }),
  ])
  const contexts = `{ here: { endpoints: ['${here.endpoint}'] }, there: { endpoints: ['${there.endpoint}'] } }`
  await mkdir(`${folder}/tsctl`)
  await writeFile(`${folder}/tsctl/config.yaml`, `current: here\ncontexts: ${contexts}\n`)
  await writeFile(`${folder}/new.json`, '{"a":"9","d":"4"}')
})
afterAll(async () => {
  await Promise.all([here[Symbol.asyncDispose](), there[Symbol.asyncDispose]()])
  await rm(folder, { recursive: true })
})

const terminal = { columns: 80 }
const tsctl = createTsctl({ env, terminal })

async function allKeys(context: 'here' | 'there'): Promise<string> {
  const { kvs } = await withMember({ here, there }[context], ({ kv }) => kv.range(everything))
  return kvs.map(({ key, value }) => `${key}=${value}`).join()
}

const seed = ['txn', '--then', 'put app/a 1', '--then', 'put app/b 2', '--then', 'put old/a 7']

/** Splits a command line into the arguments that a shell would pass to tsctl. */
const shellArgs = (line: string): string[] =>
  execFileSync('sh', ['-c', `tsctl() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1)

const undoCommandOf = ({ stderr }: { stderr: string }): string =>
  /undo: (.*)$/m.exec(stderr)?.[1] ?? ''

const contextFlag = (context: string): string[] => ['--context', context]

test.each<[string, () => string[]]>([
  ['copy', () => [...contextFlag('there'), 'copy', 'app', 'old']],
  ['copy --to a context', () => ['copy', 'app', '--to', 'there']],
  ['copy --to a URL', () => ['copy', 'app', '--to', there.endpoint]],
  ['import', () => [...contextFlag('there'), 'import', `${folder}/new.json`, '--to-prefix', 'app']],
  [
    'rollback',
    () => [...contextFlag('there'), 'rollback', 'app', '--from', 'here', '--prune', '--yes'],
  ],
  ['del', () => ['--endpoints', there.endpoint, 'del', 'app/', '--prefix']],
  ['edit', () => [...contextFlag('there'), 'edit', 'app/a']],
])(
  '%s is undone on the cluster that it changed, with or without compaction',
  async (what, args) => {
    for (const server of [here, there])
      await withMember(server, ({ kv }) => kv.deleteRange(everything))
    await tsctl(contextFlag('there'), ...seed)
    await tsctl(contextFlag('here'), 'put', 'app/c', '3')
    const before = [await allKeys('here'), await allKeys('there')]
    // The undo needs the saved values only after a compaction, which is the harder case.
    const always = what === 'copy' ? [false, true] : [true]
    for (const isCompacted of repetitions({ always, all: [false, true] })) {
      const done = await tsctl(args(), { env: { EDITOR: 'sed -i.old s/1/5/' } })
      expect(done.stderr).not.toContain('Error')
      expect(await allKeys('there')).not.toBe(before[1])
      if (isCompacted) await tsctl(contextFlag('there'), 'compaction', '--keep', '0')
      const undone = await tsctl(shellArgs(undoCommandOf(done)), '--yes')
      expect(`${undone.code}: ${undone.stderr}`).toMatch(/^0: /)
      expect([await allKeys('here'), await allKeys('there')]).toEqual(before)
    }
  },
)

test.each([
  ['app/a b', ['app/a b/']],
  ["app/o'brien", ['app/']],
  ['app/a\\b', ['app/']],
  ['app/a\x1bb', ['app/']],
  ['@scope', []],
])('the undo for %j names a prefix that sh and PowerShell read alike', async (prefix, expected) => {
  const done = await tsctl('import', `${folder}/new.json`, '--to-prefix', prefix)
  const args = shellArgs(undoCommandOf(done))
  expect(args.slice(3, -4)).toEqual(expected)
  expect((await tsctl(args, '--yes')).stdout).toContain('0 written, 2 deleted')
})

test('old values that an earlier version saved for a URL with a password are found', async () => {
  const state = { XDG_STATE_HOME: `${folder}/earlier` }
  await tsctl(seed)
  const before = await allKeys('here')
  const done = await tsctl('del app/ --prefix', { env: state })
  const [name = ''] = readdirSync(`${folder}/earlier/tsctl`)
  const file = `${folder}/earlier/tsctl/${name}`
  const text = await readFile(file, 'utf8')
  expect(text).toContain('{"endpoints":["')
  await writeFile(file, text.replace('{"endpoints":["', '$&root:p@w@'))
  await tsctl('compaction --keep 0')
  expect(await tsctl(shellArgs(undoCommandOf(done)), '--yes', { env: state })).toMatchObject({
    code: 0,
  })
  expect(await allKeys('here')).toEqual(before)
})

test('saved old values are readable only by the owner and are deleted after a week', async () => {
  const old = `undo-${Date.now() - 8 * 24 * 3600 * 1000}-1-2-3.jsonl`
  await writeFile(path.join(undoDir, old), '')
  await tsctl(seed)
  await tsctl('del app/ --prefix')
  const names = readdirSync(undoDir)
  expect(names).not.toContain(old)
  expect(new Set(names.map((name) => statSync(path.join(undoDir, name)).mode & 0o777))).toEqual(
    new Set([0o600]),
  )
})

test('a command still succeeds, with a warning, if the old values cannot be saved', async () => {
  await tsctl(seed)
  const result = await tsctl('del app/ --prefix', { env: { XDG_STATE_HOME: '/dev/null' } })
  expect(result).toMatchObject({ code: 0, stdout: '2\n' })
  expect(result.stderr.replaceAll('\n  ', ' ')).toMatch(
    /^Warning: the old values could not be saved locally \(.*\): the undo works only until the next compaction/m,
  )
  expect(undoCommandOf(result)).toMatch(
    /^tsctl --context here rollback --changes \d+ --fingerprint \w{8}$/,
  )
})

describe('an undo command that is pasted after a restore', () => {
  /**
   * Runs `change` and returns its undo. The cluster is then replaced by one with the same ID,
   * address and earlier revisions, in which `laterWrite` takes the revision of the change.
   */
  async function restoreAfter(change: string, laterWrite: string) {
    const server = await startEmbedded({ storage: 'memory' })
    const tsctl = createTsctl({
      server,
      env: { ...env, EDITOR: 'sed -i.old s/1/5/' },
      placeholders: { FOLDER: folder },
      terminal,
    })
    await tsctl(seed)
    const undo = [...shellArgs(undoCommandOf(await tsctl(change))), '--yes']
    await server.restart()
    await tsctl(seed)
    await tsctl(laterWrite)
    return { tsctl, undo, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() }
  }

  const always = ['del app/ --prefix', 'copy old app --move --yes']
  const all = [...always, 'edit app/a', 'copy old app', 'import FOLDER/new.json --to-prefix app']
  test.each(repetitions({ always, all }))(
    'does not revert the write that took the revision of `%s`',
    async (change) => {
      await using scene = await restoreAfter(change, 'put app/a other')
      const { tsctl, undo } = scene
      const state = (await tsctl('get app/ --prefix -w json')).stdout
      for (const isCompacted of [false, true]) {
        if (isCompacted) await tsctl('compaction --keep 0')
        const { code, stderr } = await tsctl(undo)
        expect(stderr.replaceAll(/\s+/g, ' ')).toContain(
          'other changes than --fingerprint describes',
        )
        expect(code).toBe(1)
        expect((await tsctl('get app/ --prefix -w json')).stdout).toBe(state)
      }
    },
  )

  test('does not use the old values that a later command has saved', async () => {
    await using scene = await restoreAfter('edit app/a', 'del app/ --prefix')
    await scene.tsctl('compaction --keep 0')
    expect((await scene.tsctl(scene.undo)).code).toBe(1)
    expect((await scene.tsctl('get app/ --prefix')).stdout).toBe('')
  })
})

test('the undo of a move onto an equal value has the right fingerprint', async () => {
  await tsctl("txn --then 'put from/a 1' --then 'put to/a 1'")
  const done = await tsctl('copy from to --move --yes')
  expect((await tsctl(shellArgs(undoCommandOf(done)), '--yes')).code).toBe(0)
})
