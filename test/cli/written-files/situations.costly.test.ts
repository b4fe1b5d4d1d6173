// Runs one table of situations for every command that writes a file or a folder. Each cell also
// checks that all other files around the target are unchanged, and that no new ones remain.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { startTestAgent } from '../../support/backups/test-agent.js'
import { longTimeoutEnv } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { open } from '../../support/clients/connecting.js'
import { canMountSmallDisk, mountSmallDisk } from '../../support/disks/small-disk.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { binary, programArgv } from '../../support/programs/program.js'
import { needsLinux, needsRoot, skipWhen } from '../../support/runner/skipping.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { type Inputs, type Writer, writers } from './writers.js'

const server = suiteServer()
/** The server of the commands that change keys, so that the other one still matches its backup. */
const changedServer = suiteServer()
const root = suiteDir()
let inputs: Inputs

beforeAll(async () => {
  inputs = { snapshot: path.join(root, 'source.db'), backup: path.join(root, 'backup') }
  const tsctl = createTsctl({ server })
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'shop' } }
  await tsctl('put app/port 8080')
  await tsctl('put app/db/host h')
  await tsctl('put /registry/configmaps/shop/a', JSON.stringify(object))
  await tsctl('snapshot save', inputs.snapshot)
  fs.mkdirSync(inputs.backup)
  const connection = await open(server.endpoint)
  const agent = startTestAgent(createFolderStore(inputs.backup, systemFiles), connection)
  await agent.waitForLog('took a snapshot')
  await agent.stop()
  await connection.close()
})

/** Describes each entry below `dir` by its type and content, without following links. */
function readTree(dir: string, prefix = ''): Record<string, string> {
  const entries = fs.readdirSync(dir, { withFileTypes: true }).flatMap((entry) => {
    const [name, file] = [`${prefix}${entry.name}`, path.join(dir, entry.name)]
    if (entry.isSymbolicLink()) return [[name, `link to ${fs.readlinkSync(file)}`]]
    if (entry.isFile()) return [[name, fs.readFileSync(file, 'base64')]]
    return [[name, 'folder'], ...Object.entries(readTree(file, `${name}/`))]
  })
  return Object.fromEntries(entries)
}

function createFolderWithFile(dir: string): void {
  fs.mkdirSync(dir, { recursive: true })
  fs.writeFileSync(path.join(dir, 'keep'), 'mine')
}

/** Creates the folder of one cell, with files whose names resemble temporary ones. */
function createCell(writer: Writer, { diskBytes }: { diskBytes?: number } = {}) {
  const dir = fs.mkdtempSync(path.join(root, 'zoë '))
  if (diskBytes !== undefined) onTestFinished(mountSmallDisk(dir, diskBytes)[Symbol.dispose])
  const target = path.join(dir, writer.target)
  for (const suffix of ['.next', '.tmp', '.lock']) createFolderWithFile(`${target}${suffix}`)

  async function start(hold?: string, args = writer.args(target, inputs)) {
    for (const key of writer.isUndoable ? ['app/a', 'app/b'] : [])
      await createTsctl({ server: changedServer })('put', key, '1')
    const [program = '', ...programArgs] = programArgv()
    const preload = ['--import', new URL('hold.mjs', import.meta.url).href]
    const env = {
      ...process.env,
      ...longTimeoutEnv,
      ...(writer.isUndoable && { FAKE_TERMINAL: '1' }),
      HOLD: hold,
      XDG_CONFIG_HOME: dir,
      XDG_STATE_HOME: dir,
      ETCDCTL_ENDPOINTS: (writer.isUndoable ? changedServer : server).endpoint,
    }
    const child = spawn(program, [...preload, ...programArgs, ...args], {
      env,
      stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    })
    child.stdout?.resume()
    onTestFinished(() => void child.kill('SIGKILL'))
    const ended = Promise.all([once(child, 'exit'), child.stderr && text(child.stderr)])
    const result = ended.then(([[code, signal], stderr]) => ({ exit: code ?? signal, stderr }))
    return { child, result }
  }
  const run = async (...params: Parameters<typeof start>) => (await start(...params)).result

  /** Returns a check that only `written` has changed since this call, and that it is complete. */
  function rememberOthers(written = target): () => Promise<void> {
    const name = path.relative(dir, written)
    const isOther = ([entry]: [string, string]): boolean =>
      !`${entry}/`.startsWith(`${name}/`) && !entry.endsWith('.tsctl-origin')
    const before = Object.entries(readTree(dir)).filter(isOther)
    return async () => {
      expect(Object.entries(readTree(dir)).filter(isOther)).toEqual(before)
      expect(await writer.isComplete(written)).toBe(true)
      expect(Object.keys(readTree(dir)).join('\n')).not.toMatch(/\.tsctl-(new|lock)|%new/)
    }
  }

  /** Runs the command, and checks that it changes nothing at all. */
  async function runWithoutChange(...params: Parameters<typeof start>) {
    const before = readTree(dir)
    const result = await run(...params)
    expect(readTree(dir)).toEqual(before)
    return result
  }
  return { dir, target, start, run, rememberOthers, runWithoutChange }
}

const success = { exit: 0 }
const needsNode = skipWhen(binary !== undefined, 'the executable cannot preload a module')
const needsMount = skipWhen(!canMountSmallDisk(), 'only root may mount a small disk')
const userId = 65534

describe.each(writers)('$name', { ...needsNode, ...needsLinux }, (writer) => {
  const { isSnapshot, oldRecord, useAsSource } = writer

  test.each(['a link', 'a dangling link'])('%s', async (situation) => {
    const { dir, target, run, rememberOthers, runWithoutChange } = createCell(writer)
    const linked = path.join(dir, 'volume/real')
    createFolderWithFile(path.dirname(linked))
    fs.symlinkSync(path.relative(path.dirname(target), linked), target)
    if (situation === 'a link') writer.createOld(linked, inputs)
    else if (oldRecord !== undefined) {
      expect((await runWithoutChange()).stderr).toMatch(/not\s+a\s+(directory|backup)/)
      return
    }
    const check = rememberOthers(isSnapshot ? target : linked)
    const { exit, stderr } = await run()
    expect(exit, `${stderr}`).toBe(0)
    expect(stderr?.includes('replaces the link itself')).toBe(isSnapshot === true)
    await check()
  })

  test('a folder in the way', async () => {
    const { target, run, rememberOthers, runWithoutChange } = createCell(writer)
    if (oldRecord === undefined) {
      createFolderWithFile(target)
      expect([1, 5]).toContain((await runWithoutChange()).exit)
      return
    }
    writer.createOld(target, inputs)
    createFolderWithFile(path.join(target, oldRecord, 'sub'))
    const check = rememberOthers()
    expect(await run()).toMatchObject(success)
    expect(readTree(path.join(target, oldRecord))).toHaveProperty(['sub/keep'])
    await check()
  })

  test('its own source', skipWhen(!useAsSource, 'the command reads no source'), async () => {
    const { target, runWithoutChange } = createCell(writer)
    const { exit, stderr } = await runWithoutChange(undefined, useAsSource?.(target, inputs))
    expect([1, 5]).toContain(exit)
    expect(stderr).toMatch(/which this command reads|database of a member|not empty/)
  })

  test.each(['target', 'folder'])('another owner of the %s', needsRoot, async (owned) => {
    const { dir, target, run, rememberOthers } = createCell(writer)
    const hasOld = owned === 'target' || writer.target === 'backup'
    if (hasOld) writer.createOld(target, inputs)
    fs.chownSync(hasOld ? target : path.dirname(target), userId, userId)
    const [before, check] = [readTree(dir), rememberOthers()]
    expect(await run()).toMatchObject(success)
    await check()
    const written = Object.entries(readTree(dir)).filter(([name, it]) => before[name] !== it)
    const owners = written.map(([name]) => fs.statSync(path.join(dir, name)))
    const expected = isSnapshot ? '0:0' : `${userId}:${userId}`
    expect(new Set(owners.map(({ uid, gid }) => `${uid}:${gid}`))).toEqual(new Set([expected]))
  })

  test('a full disk', needsMount, async () => {
    const { dir, target, runWithoutChange } = createCell(writer, { diskBytes: 512 * 1024 })
    writer.createOld(target, inputs)
    const filler = path.join(dir, 'filler')
    expect(() => fs.writeFileSync(filler, Buffer.alloc(512 * 1024))).toThrow('ENOSPC')
    // One free block holds a lock, so that the failure comes while the content is written.
    for (const freeBytes of oldRecord === undefined ? [0, 4096] : [0]) {
      fs.truncateSync(filler, fs.statSync(filler).size - freeBytes)
      const { exit, stderr } = await runWithoutChange()
      expect(stderr).toMatch(/no\s+space\s+left\s+on\s+device/)
      expect(exit === 0).toBe(oldRecord !== undefined)
    }
  })

  test('SIGTERM', async () => {
    const { target, runWithoutChange } = createCell(writer)
    writer.createOld(target, inputs)
    expect((await runWithoutChange('SIGTERM')).exit).toBe(writer.interruptedCode ?? 'SIGTERM')
  })

  test.each(['an old', 'no'])('SIGKILL and a second run, with %s target', async (old) => {
    const { target, run, rememberOthers } = createCell(writer)
    if (old !== 'no' || writer.target === 'backup') writer.createOld(target, inputs)
    const check = rememberOthers()
    expect((await run('SIGKILL')).exit).toBe('SIGKILL')
    expect(await run()).toMatchObject(success)
    await check()
  })

  test('two runs at once', async () => {
    const { target, start, run, rememberOthers } = createCell(writer)
    writer.createOld(target, inputs)
    const check = rememberOthers()
    const first = await start('wait')
    await once(first.child, 'message')
    const second = await run()
    first.child.send('resume')
    const results = [await first.result, second]
    expect(results.map(({ exit }) => exit)).toContain(0)
    // A run that holds a lock must win. Without a lock, the later run does.
    if (!isSnapshot && oldRecord === undefined) expect(second.stderr).toMatch(/is writing/)
    else expect(second).toMatchObject(success)
    await check()
  })
})
