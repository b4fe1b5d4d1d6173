// Tests the log of an agent through `backup follow`: its formats, levels and outputs, and how it
// ends when the agent fails.
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const dir = suiteDir()
let unrelated: string
let backupCount = 0

beforeAll(async () => {
  unrelated = path.join(dir, 'unrelated')
  await mkdir(unrelated)
  await writeFile(path.join(unrelated, 'notes.txt'), '')
})

const follow = (location: string, flags: string[], { isTerminal = false } = {}) =>
  liveRun(
    ['backup', 'follow', location, ...flags],
    { ETCDCTL_ENDPOINTS: server.endpoint },
    { isTerminal },
  )

/** Runs an agent until it has taken its first snapshot. */
async function backUp(flags: string[], options?: { isTerminal: boolean }) {
  const agent = follow(path.join(dir, `backup-${++backupCount}`), flags, options)
  await agent.waitForOutput(/took a snapshot/)
  agent.interrupt()
  expect(await agent.code).toBe(0)
  return { stdout: agent.stdout(), stderr: agent.stderr() }
}

const parseLines = (text: string): unknown[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))

const unrelatedError = expect.stringContaining('contains unrelated files')

test('by default, each line has a time, a level, a message and fields', async () => {
  const { stdout, stderr } = await backUp([])
  expect(stdout).toBe('')
  expect(stderr).toMatch(/^\d{4}-\S+Z\tinfo\ttook a snapshot\t\{"revision": 1, "file": /m)
})

test('a terminal gets the short form, unless a format is chosen', async () => {
  const short = await backUp([], { isTerminal: true })
  expect(short.stderr).toMatch(/^\d\d:\d\d:\d\d took a snapshot revision=1 /m)
  const json = await backUp(['--log-format=json'], { isTerminal: true })
  expect(parseLines(json.stderr).at(-1)).toMatchObject({ msg: 'backup agent stopped' })
})

test('--log-format json writes one object for each event to every output', async () => {
  const file = path.join(dir, 'agent.log')
  const { stdout, stderr } = await backUp(['--log-format=json', `--log-outputs=stdout,${file}`])
  expect([stderr, await readFile(file, 'utf8')]).toEqual(['', stdout])
  const event = { level: 'info', ts: expect.stringMatching(/Z$/), revision: 1 }
  expect(parseLines(stdout).slice(0, 2)).toMatchObject([
    { ...event, msg: 'backup started' },
    { ...event, msg: 'took a snapshot', reason: 'no usable snapshot covers the current revision' },
  ])
})

test('an error ends a JSON log with a fatal event, and any other log with a message', async () => {
  const json = follow(unrelated, ['--log-format=json'])
  expect(await json.code).toBe(1)
  const fatal = { level: 'fatal', msg: 'backup agent failed', error: unrelatedError }
  expect(parseLines(json.stderr())).toMatchObject([fatal])
  const file = path.join(dir, 'failed.log')
  for (const flags of [[], ['--log-format=json', `--log-outputs=${file}`]]) {
    const agent = follow(unrelated, flags)
    expect(await agent.code).toBe(1)
    expect(agent.stderr()).toMatch(/^Error: .* contains unrelated files.*\n$/)
  }
  expect(parseLines(await readFile(file, 'utf8'))).toMatchObject([fatal])
})

test.each([
  ['warn', ['warn', 'fatal']],
  ['error', ['fatal']],
])('the warning of a bucket is an event, which --log-level=%s filters', async (level, levels) => {
  // A directory bucket is refused before any request is sent.
  const flags = ['--log-format=json', `--log-level=${level}`, '--s3-endpoint=http://127.0.0.1:1']
  const agent = follow('s3://b--use1-az4--x-s3/prod', flags)
  expect(await agent.code).toBe(1)
  expect(parseLines(agent.stderr())).toMatchObject(levels.map((name) => ({ level: name })))
})

test.each([
  ['--log-format=xml', 'xml is not one of json, console'],
  ['--log-level=loud', 'loud is not one of debug, info'],
  ['--enable-log-rotation', '--log-outputs requires a single file path'],
  ['--log-rotation-config-json={}', 'needs --enable-log-rotation'],
])('%s is refused', async (flag, message) => {
  const agent = follow(unrelated, [flag])
  expect(await agent.code).not.toBe(0)
  expect(agent.stderr()).toContain(message)
})
