// What a command prints to undo it, pasted where another cluster is the current one, and after the
// history that it takes back was compacted.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, statSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { run } from '../../framework/run.js'

const folder = mkdtempSync('/tmp/tsctl-undo-')
const env = { XDG_CONFIG_HOME: folder, XDG_STATE_HOME: `${folder}/state` }
const savedIn = `${env.XDG_STATE_HOME}/tsctl`
let here: Embedded
let there: Embedded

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

async function tsctl(words: readonly string[], more: Record<string, string> = {}) {
  const terminal = { columns: 80 }
  const got = await run(words, { connection: 'real', env: { ...env, ...more }, terminal })
  return { ...got, text: got.stdout.toString() }
}

async function state(context: string): Promise<string> {
  const { text } = await tsctl(['--context', context, 'get', '', '--prefix', '-w', 'jsonl'])
  return text.replace(/,"createRevision".*/g, '')
}

const seed = ['txn', '--then', 'put app/a 1', '--then', 'put app/b 2', '--then', 'put old/a 7']

/** As a shell hands them to tsctl. */
const shellWords = (line: string): string[] =>
  execFileSync('sh', ['-c', `tsctl() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1)

const undoIn = ({ stderr }: { stderr: string }): string => /undo: (.*)$/m.exec(stderr)?.[1] ?? ''

const at = (context: string): string[] => ['--context', context]

test.each<[string, () => string[]]>([
  ['copy', () => [...at('there'), 'copy', 'app', 'old']],
  ['copy --to a context', () => ['copy', 'app', '--to', 'there']],
  ['copy --to a URL', () => ['copy', 'app', '--to', there.endpoint]],
  ['import', () => [...at('there'), 'import', `${folder}/new.json`, '--to-prefix', 'app']],
  ['rollback', () => [...at('there'), 'rollback', 'app', '--from', 'here', '--prune', '--yes']],
  ['del', () => ['--endpoints', there.endpoint, 'del', 'app/', '--prefix']],
  ['edit', () => [...at('there'), 'edit', 'app/a']],
])('%s is undone where it was done, compacted or not', async (_what, words) => {
  await tsctl([...at('here'), 'del', '', '--prefix', '--yes'])
  await tsctl([...at('there'), 'del', '', '--prefix', '--yes'])
  await tsctl([...at('there'), ...seed])
  await tsctl([...at('here'), 'put', 'app/c', '3'])
  const before = [await state('here'), await state('there')]
  for (const isCompacted of [false, true]) {
    const done = await tsctl(words(), { EDITOR: 'sed -i s/1/5/' })
    expect(done.stderr).not.toContain('Error')
    expect(await state('there')).not.toBe(before[1])
    if (isCompacted) await tsctl([...at('there'), 'compaction', '--keep', '0'])
    const undone = await tsctl([...shellWords(undoIn(done)), '--yes'])
    expect(`${undone.code}: ${undone.stderr}`).toMatch(/^0: /)
    expect([await state('here'), await state('there')]).toEqual(before)
  }
})

test('old values are for their owner, and go after a week', async () => {
  const old = `undo-${Date.now() - 8 * 24 * 3600 * 1000}-1-2-3.jsonl`
  await writeFile(path.join(savedIn, old), '')
  await tsctl(seed)
  await tsctl(['del', 'app/', '--prefix'])
  const names = readdirSync(savedIn)
  expect(names).not.toContain(old)
  expect(new Set(names.map((name) => statSync(path.join(savedIn, name)).mode & 0o777))).toEqual(
    new Set([0o600]),
  )
})

test('a command whose old values cannot be kept does its work, and says so', async () => {
  await tsctl(seed)
  const got = await tsctl(['del', 'app/', '--prefix'], { XDG_STATE_HOME: '/dev/null' })
  expect(got).toMatchObject({ code: 0, text: '2\n' })
  expect(got.stderr).toMatch(
    /^the old values could not be saved locally \(.*\): the undo works only until the next compaction/m,
  )
  expect(undoIn(got)).toMatch(/^tsctl --context here rollback --changes \d+$/)
})
