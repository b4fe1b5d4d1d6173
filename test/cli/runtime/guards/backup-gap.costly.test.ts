// Tests that a compaction warns and asks if the context's backup lacks revisions.
import { cp, mkdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import {
  type SyntheticBackup,
  startSyntheticBackup,
} from '../../../support/backups/synthetic-backup.js'
import { liveRun } from '../../../support/cli/live-run.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { type ContextsFixture, withContexts } from '../../../support/cli/with-contexts.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
let contexts: ContextsFixture
let backup: SyntheticBackup
let folder: string

beforeEach(async () => {
  server = await startEmbedded({ storage: 'memory' })
  contexts = await withContexts()
  folder = path.join(contexts.folder, 'backup')
  await mkdir(folder)
  await contexts.run(['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', folder])
  await inProd('put a 1')
  backup = await startSyntheticBackup(folder, server.endpoint)
})

afterEach(async () => {
  contexts[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
})

const now = Date.now()
const clock: Clock = { ...frozenClock, wall: () => now }

async function inProd(line: string, options: RunOptions = {}) {
  const args = [...(options.program ? [] : ['--context=prod']), ...line.split(' ')]
  const result = await contexts.run(args, { connection: 'real', clock, ...options })
  return { code: result.code, stdout: `${result.stdout}`, stderr: result.stderr }
}

const typing = (reply: string): RunOptions => ({ terminal: { columns: 300 }, stdin: `${reply}\n` })

/** Ends the backup at revision 2, and brings the cluster to revision 6. */
async function fallBehind({ ageMs }: { ageMs: number }): Promise<void> {
  await backup.follow(() => now - ageMs)
  for (const value of [2, 3, 4, 5]) await inProd(`put a ${value}`)
}

/** Returns a clock that skips the pauses between two reads of the backup. */
function pollingClock(onPause: () => Promise<unknown>): Clock {
  let nowMs = 0
  return {
    ...clock,
    now: () => nowMs,
    after(delayMs, callback) {
      if (delayMs !== 500) return clock.after(delayMs, callback)
      nowMs += delayMs
      return systemClock.after(0, () => void onPause().then(callback))
    },
  }
}

test('defrag --compact asks about a stopped backup, unless it has --yes', async () => {
  await fallBehind({ ageMs: 3_600_000 })
  expect(await inProd('defrag --compact 0', typing('n'))).toMatchObject({ code: 7, stdout: '' })
  expect(await inProd('defrag --compact 0 --yes', typing('n'))).toMatchObject({
    stdout: expect.stringMatching(/^compacted revision 6\nFinished/),
    stderr: expect.stringContaining('lacks revisions 3 to 6'),
  })
})

test.each([
  ['compaction --keep 0', 'compaction --keep 4'],
  ['compaction 6', 'compaction 2'],
  ['defrag --compact 0', 'defrag --compact 4'],
])('without a terminal, `%s` needs --yes to pass the backup', async (line, safeLine) => {
  await fallBehind({ ageMs: 3_600_000 })
  const refusal = { code: 7, stdout: '', stderr: expect.stringContaining('add --yes') }
  expect(await inProd(line)).toEqual(refusal)
  expect((await inProd('get a --rev 3 --raw')).stdout).toBe('2')
  expect(await inProd(safeLine)).toMatchObject({ code: 0, stderr: '' })
  expect((await inProd(`${line} --yes --strict`)).stdout).toMatch(/^compacted revision 6\n/)
})

test.each([
  ['compaction 6 --endpoints URL', {}],
  ['compaction 6 --endpoints URL --context prod', {}],
  ['compaction --keep 0', { ETCDCTL_ENDPOINTS: 'URL' }],
  ['defrag --compact 0 --endpoints URL', {}],
])("`%s` with %j needs --yes to pass the default context's backup", async (line, variables) => {
  await fallBehind({ ageMs: 3_600_000 })
  await contexts.run(['context', 'use', 'prod'])
  const env = JSON.parse(JSON.stringify(variables).replace('URL', server.endpoint))
  const compact = (flags = '') =>
    inProd(`${line.replace('URL', server.endpoint)}${flags}`, { program: 'tsctl', env })
  expect(await compact()).toMatchObject({ code: 7, stdout: '' })
  expect((await inProd('get a --rev 3 --raw')).stdout).toBe('2')
  expect((await compact(' --yes')).stdout).toMatch(/^compacted revision 6\n/)
})

test('the backup of the default context does not count where its guards do not', async () => {
  await fallBehind({ ageMs: 3_600_000 })
  await contexts.run(['context', 'use', 'prod'])
  await contexts.run(['context', 'set', 'admin', '--endpoints', server.endpoint])
  await using other = await startEmbedded({ storage: 'memory' })
  await inProd(`put a 1 --endpoints ${other.endpoint}`, { program: 'tsctl' })
  for (const [line, program] of [
    [`compaction 2 --endpoints ${other.endpoint}`, 'tsctl'],
    [`compaction 4 --endpoints ${server.endpoint}`, 'etcdctl'],
    ['compaction 5 --context admin', 'tsctl'],
  ] as const)
    expect(await inProd(line, { program })).toMatchObject({ code: 0, stderr: '' })
})

test('only a compaction that removes what a stopped backup lacks warns and asks', async () => {
  await fallBehind({ ageMs: 3_600_000 })
  const warned = (revisions: string) => ({
    code: 0,
    stderr: expect.stringMatching(RegExp(`lacks ${revisions}, [^?]*$`)),
  })
  expect(await inProd('compaction --keep 4', typing('n'))).toMatchObject({ code: 0, stderr: '' })
  expect(await inProd('compaction --keep 0', typing('n'))).toMatchObject({ code: 7, stdout: '' })
  expect(await inProd('compaction 3 --yes')).toMatchObject(warned('revision 3'))
  expect(
    await inProd('compaction 4', { program: 'etcdctl', env: { TSCTL_CONTEXT: 'prod' } }),
  ).toMatchObject(warned('revisions 3 to 4'))
  expect(await inProd('compaction --keep 1 --yes', typing('n'))).toMatchObject(
    warned('revisions 3 to 5'),
  )
  expect((await inProd('compaction --keep 0', typing('y'))).stdout).toBe('compacted revision 6\n')
  for (const line of ['compaction --keep 0', 'compaction 7', 'compaction 99'])
    expect((await inProd(line)).stderr).not.toContain('backup')
})

test('the compaction of `check` warns too', async () => {
  await fallBehind({ ageMs: 3_600_000 })
  const args = ['--context=prod', 'check', 'perf', '--auto-compact']
  const live = liveRun(args, contexts.env, { isTerminal: true })
  await live.waitForOutput(/of 60 s/)
  live.interrupt()
  await live.code
  expect(live.stdout()).toContain('Compacted with revision')
  expect(live.stderr()).toMatch(/the\s+backup\s+in/)
})

test('a backup that seems current stops the compaction if it does not catch up', async () => {
  await fallBehind({ ageMs: 0 })
  const result = await inProd('compaction --keep 0', { clock: pollingClock(async () => {}) })
  expect(result).toMatchObject({ code: 7, stderr: expect.stringContaining('revisions 3 to 6') })
})

test('an agent that is a moment behind causes no warning', async () => {
  const later = path.join(contexts.folder, 'later')
  await mkdir(later)
  const laterBackup = await startSyntheticBackup(later, server.endpoint)
  await fallBehind({ ageMs: 0 })
  await laterBackup.follow(() => now)
  const catchUp = () => cp(later, folder, { recursive: true })
  expect(await inProd('compaction --keep 0', { clock: pollingClock(catchUp) })).toEqual({
    code: 0,
    stdout: 'compacted revision 6\n',
    stderr: '',
  })
})

test('a backup that is missing, or does not respond, needs --yes', async () => {
  await rm(folder, { recursive: true })
  const warned = (cause: string) => ({ code: 0, stderr: expect.stringContaining(cause) })
  expect((await inProd('compaction --keep 0')).code).toBe(7)
  expect(await inProd('compaction --keep 0 --yes')).toMatchObject(warned('cannot be read'))

  await inProd('put a 2')
  // The timeout expires when the read begins to hang.
  const timeouts = new Set<() => void>()
  const after: Clock['after'] = (delayMs, callback) => {
    if (delayMs !== 5000) return clock.after(delayMs, callback)
    timeouts.add(callback)
    return { cancel: () => timeouts.delete(callback) }
  }
  function hang(): Promise<never> {
    for (const expire of timeouts) expire()
    return new Promise(() => {})
  }
  const files = { ...systemFiles, stat: hang }
  const result = await inProd('compaction --keep 0 --yes', { files, clock: { ...clock, after } })
  expect(result).toMatchObject(warned('could not be read in time'))
})
