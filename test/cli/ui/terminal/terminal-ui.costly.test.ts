// These tests run the terminal UI (`tsctl browse`) on an in-memory terminal against a running
// server.
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { tsctl } from '../../../support/cli/tools.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { programCommand } from '../../../support/programs/program.js'
import { eventually } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { realisticValues } from '../../../support/values/realistic-values.js'
import { type BrowseSession, browse, type Size } from './terminal.js'

ignoreStalls()

let server: EmbeddedServer
const folder = suiteDir()
let env: Record<string, string>
const openSessions = new Set<BrowseSession>()

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  env = { ETCDCTL_ENDPOINTS: server.endpoint, XDG_STATE_HOME: folder }
})
afterEach(async () => {
  for (const one of openSessions) {
    one.type('\x03')
    await one.ended
  }
  openSessions.clear()
  await run('del', '', '--prefix', '--yes')
})
afterAll(() => server[Symbol.asyncDispose]())

async function run(...args: string[]): Promise<string> {
  const { code, stdout, lastError } = await tsctl.run(args, env)
  expect(`${code} ${lastError}`, args.join(' ')).toBe('0 ')
  return stdout
}

const defaultSize: Size = { columns: 100, rows: 24 }

function startBrowse(
  args: readonly string[] = [],
  size = defaultSize,
  extraEnv = {},
): BrowseSession {
  const browsing = browse(args, { size, env: { ...env, ...extraEnv } })
  openSessions.add(browsing)
  return browsing
}

test('finds a key by its value, restores an old value, and undoes the restore', async () => {
  await run('put', '/app/mode', 'live')
  await run('put', '/app/mode', 'broken')
  await run('put', '/other', 'x')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ \/app\/ +1 key/)
  screen.type('/BROKE\r')
  await screen.waitForScreen(/▸ \/app\/mode +broken/)
  await screen.waitForScreen(/History {2}2 changes/)
  screen.type('hj')
  await screen.waitForScreen(/\+ live/)
  screen.type('b')
  await screen.waitForScreen(/~ \/app\/mode {2}broken → live[\s\S]*Write 1 key\? \[y\/N\]/)
  screen.type('y')
  await screen.waitForScreen(/done at revision \d+; press u to undo/)
  expect(await run('get', '/app/mode', '--print-value-only')).toBe('live\n')
  await screen.waitForScreen(/▸ \/app\/mode +live/)
  screen.type('u')
  await screen.waitForScreen(/Undo: .*[\s\S]*live → broken/)
  screen.type('y')
  await screen.waitForScreen(/Undo: .* done at/)
  expect(await run('get', '/app/mode', '--print-value-only')).toBe('broken\n')
})

test('shows writes of other clients and keeps the cursor on its key', async () => {
  for (const name of ['b', 'd']) await run('put', name, name)
  const screen = startBrowse()
  await screen.waitForScreen(/▸ b +b/)
  screen.type('j')
  await screen.waitForScreen(/▸ d +d/)
  await run('put', 'a', 'new')
  await run('put', 'c/1', '1')
  await run('put', 'd', 'changed')
  await run('del', 'b')
  await screen.waitForScreen(/ a +new.*\n {2}c\/ +1 key.*\n▸ d +changed/)
  await run('del', 'c/', '--prefix')
  await screen.waitForScreen(/ a +new.*\n▸ d +changed/)
})

test('shows the remaining TTL of a key, and keeps it up to date', async () => {
  await run('put', 'k', 'v', '--ttl', '6000s')
  const screen = startBrowse([], { columns: 160, rows: 24 })
  await screen.waitForScreen(/TTL 5(?!999)\d{3}s/)
})

test('edits a value without changing its formatting, and creates a key', async () => {
  await run('put', 'j', '{"a":1,"b":[2]}')
  const screen = startBrowse([], defaultSize, { EDITOR: 'sed -i.old s/1/7/' })
  await screen.waitForScreen(/▸ j[\s\S]*"b": \[/)
  screen.type('e')
  await screen.waitForScreen(/Change j[\s\S]*a 1 → 7[\s\S]*Write 1 key/)
  screen.type('y')
  await screen.waitForScreen(/Change j: done/)
  expect(await run('get', 'j', '--print-value-only')).toBe('{"a":7,"b":[2]}\n')
  screen.type('n/x\ry z\r')
  await screen.waitForScreen(/New key \/x[\s\S]*\+ \/x {2}y z/)
  screen.type('y')
  await screen.waitForScreen(/New key \/x: done/)
  expect(await run('get', '/x', '--print-value-only')).toBe('y z\n')
})

test('an edit that conflicts before its preview overwrites when it is resumed', async () => {
  await run('put', 'k', 'base')
  const editor = path.join(folder, 'conflicting-editor')
  const put = `${programCommand()} put k theirs --endpoints ${server.endpoint}`
  await writeFile(editor, `#!/bin/sh\necho mine > "$1" && ${put}\n`, { mode: 0o755 })
  const screen = startBrowse([], defaultSize, { EDITOR: editor })
  await screen.waitForScreen(/▸ k[\s\S]*text {2}4 B/)
  screen.type('e')
  await screen.waitForScreen(/Not written .*another client has changed/)
  screen.type('e')
  await screen.waitForScreen(/This overwrites[\s\S]*Write 1 key/)
  screen.type('y')
  await screen.waitForScreen(/Change k: done/)
  expect(await run('get', 'k', '--print-value-only')).toBe('mine\n')
})

test('keeps an edit that conflicts with another client, and resumes it', async () => {
  await run('put', 'k', 'base')
  const screen = startBrowse([], defaultSize, { EDITOR: 'sed -i.old s/base/mine/' })
  await screen.waitForScreen(/▸ k[\s\S]*text {2}4 B/)
  screen.type('e')
  await screen.waitForScreen(/base → mine[\s\S]*Write 1 key/)
  await run('put', 'k', 'theirs')
  screen.type('y')
  await screen.waitForScreen(/text {2}6 B[\s\S]*Nothing was written; press e to resume your edit/)
  screen.type('e')
  await screen.waitForScreen(/theirs → mine[\s\S]*Write 1 key/)
  screen.type('\r')
  await screen.waitForScreen(/Nothing was changed; press e to resume/)
  screen.type('q')
  await screen.ended
  const [, file = ''] = /kept\s+in\s+(\S+)/.exec(screen.normalScreenText()) ?? []
  expect(await readFile(file, 'utf8')).toBe('mine')
  await rm(path.dirname(file), { recursive: true })
})

test('keeps the whole value of a new key whose name is taken, for another name', async () => {
  await run('put', 'k', 'theirs')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ k/)
  const value = 'mine'.repeat(2000)
  screen.type(`nk\r\x1b[200~${value}\x1b[201~\r`)
  await screen.waitForScreen(/Not written \(press n to resume your edit\): this key already exists/)
  screen.type('n2\r\r')
  await screen.waitForScreen(/\+ k2 {2}mine[\s\S]*Write 1 key/)
  screen.type('y')
  await screen.waitForScreen(/New key k2: done/)
  screen.type('q')
  await screen.ended
  expect(screen.normalScreenText()).not.toContain('was not written')
  expect(await run('get', 'k', '--prefix')).toBe(`k\ntheirs\nk2\n${value}\n`)
})

test('compares a prefix with the past, and finds a deleted key by its value', async () => {
  for (const name of ['gone', 'same']) await run('put', `/cmp/${name}`, `was-${name}`)
  await run('del', '/cmp/gone')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ \/cmp\//)
  screen.type('D\r')
  const comparison = await screen.waitForScreen(/- +gone +was-gone +\(deleted\)/)
  expect(comparison).toMatch(/diff \/cmp --from \d+/)
  expect(comparison).not.toContain('was-same')
  screen.type('x/was-gone\r')
  const found = await screen.waitForScreen(/▸ \/cmp\/gone +\(deleted\) was-gone/)
  expect(found).toMatch(/^ tsctl [^&]*find \/cmp --text was-gone --deleted/m)
  screen.type('b')
  await screen.waitForScreen(/Restore \/cmp\/gone[\s\S]*Write 1 key/)
})

test('a search at a past revision lists the values of that revision', async () => {
  for (const name of ['changed', 'gone']) await run('put', name, 'then')
  const { revision } = JSON.parse(await run('get', 'nothing', '-w', 'json')).header
  await run('put', 'changed', 'now')
  await run('del', 'gone')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ changed +now/)
  screen.type(`@${revision}\r/then\r`)
  await screen.waitForScreen(/Search results.*\n▸ changed +then.*\n {2}gone +then/)
})

test('writes nothing without confirmation, and ignores pasted text as commands', async () => {
  await run('put', 'k', 'v')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ k +v/)
  screen.type('\x1b[200~dy\x1b[201~')
  screen.type('d')
  await screen.waitForScreen(/Delete 1 key\? \[y\/N\]/)
  screen.type('n')
  await screen.waitForScreen(/Nothing was changed/)
  expect(await run('get', 'k', '--print-value-only')).toBe('v\n')
})

test('a click selects a row only while the list is visible', async () => {
  for (const name of ['a', 'b', 'c']) await run('put', name, `of ${name}`)
  const screen = startBrowse()
  await screen.waitForScreen(/▸ a +of a/)
  const [onB, onC] = ['\x1b[<0;3;4M', '\x1b[<0;3;5M']
  screen.type('?')
  await screen.waitForScreen(/another cluster or backup/)
  screen.paste(onC)
  screen.type('?')
  await screen.waitForScreen(/▸ a +of a/)
  screen.paste(onB)
  await screen.waitForScreen(/▸ b +of b/)
})

test('finishes a pending write before exiting', async () => {
  await run('put', 'k', 'v')
  const screen = startBrowse()
  await screen.waitForScreen(/▸ k +v/)
  screen.type('d')
  await screen.waitForScreen(/Delete 1 key/)
  screen.type('yq')
  await screen.ended
  expect(await run('get', 'k')).toBe('')
})

test('waits for the editor and restores the terminal on SIGTERM', async () => {
  await run('put', 'k', 'v')
  const [startedFile, exitedFile] = ['begun', 'left'].map((name) => path.join(folder, name))
  const EDITOR = `trap 'touch ${exitedFile}; exit 1' TERM; touch ${startedFile}; while :; do sleep 0.05; done #`
  const screen = startBrowse([], defaultSize, { EDITOR, PATH: process.env.PATH ?? '' })
  await screen.waitForScreen(/▸ k +v/)
  screen.type('e')
  await eventually('the editor has started', async () => existsSync(`${startedFile}`) || undefined)
  screen.interrupt()
  await screen.ended
  expect(existsSync(`${exitedFile}`)).toBe(true)
  expect([screen.isRaw(), [...screen.terminal.modes]]).toEqual([false, ['25']])
})

test('exits without drawing if SIGTERM arrives while a file is being opened', async () => {
  const file = path.join(folder, 'opened.db')
  await run('snapshot', 'save', file)
  const screen = startBrowse(['--from', file])
  screen.interrupt()
  await screen.ended
  expect([screen.isRaw(), screen.terminal.text().trim()]).toEqual([false, ''])
})

test('refuses to modify a snapshot file', async () => {
  await run('put', 'k', 'v')
  const file = path.join(folder, 'keys.db')
  await run('snapshot', 'save', file)
  const screen = startBrowse(['--from', file])
  await screen.waitForScreen(/READ ONLY[\s\S]*▸ k +v/)
  screen.type('d')
  await screen.waitForScreen(/Backups and files are read-only/)
})

test('the c key switches to another context and back', async () => {
  await run('put', 'k', 'v')
  const home = { XDG_CONFIG_HOME: folder }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--read-only']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = startBrowse([], defaultSize, home)
  await screen.waitForScreen(/▸ k +v/)
  screen.type('c')
  await screen.waitForScreen(/opened at startup\n {2}prod .*READ ONLY/)
  screen.type('j\r')
  await screen.waitForScreen(/READ ONLY\n.*\n▸ k +v/)
  screen.type('d')
  await screen.waitForScreen(/is read-only/)
  screen.type('c')
  await screen.waitForScreen(/▸ .*opened at startup/)
  screen.type('\r')
  await screen.waitForScreen(/^(?!.*READ ONLY).*\n.*\n▸ k +v/)
})

test('does not interpret the password for another cluster as key commands', async () => {
  await run('put', 'k', 'v')
  const home = { XDG_CONFIG_HOME: await mkdtemp(path.join(folder, 'config-')) }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--user', 'ann']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = startBrowse([], defaultSize, home)
  await screen.waitForScreen(/▸ k +v/)
  screen.type('c')
  await screen.waitForScreen(/ {2}prod/)
  screen.type('j\r')
  const { modes } = screen.terminal
  await eventually('the password prompt is shown', async () => !modes.has('1049') || undefined)
  screen.type('q\r')
  await screen.waitForScreen(/^ prod [\s\S]*▸ k +v/)
  expect([screen.isRaw(), modes.has('1049')]).toEqual([true, true])
  screen.type('h')
  await screen.waitForScreen(/▸ +\d+ v/)
})

test('reports a missing backup only once, however many keys are viewed', async () => {
  for (const name of ['a', 'b']) await run('put', name, name)
  const home = { XDG_CONFIG_HOME: await mkdtemp(path.join(folder, 'config-')) }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', '/none']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = startBrowse(['--context', 'prod'], defaultSize, home)
  await screen.waitForScreen(/▸ a [\s\S]*History/)
  screen.type('j')
  await screen.waitForScreen(/▸ b [\s\S]*History/)
  screen.type('q')
  await screen.ended
  expect(screen.normalScreenText()).toMatch(/^Warning: there is no backup in .*(\n {2}.*)*\n$/)
})

test('restores the terminal on exit', async () => {
  const screen = startBrowse()
  await screen.waitForScreen(/No keys here/)
  expect([screen.isRaw(), screen.terminal.modes.has('1049')]).toEqual([true, true])
  screen.type('q')
  expect(await screen.ended).toBe(0)
  expect([screen.isRaw(), [...screen.terminal.modes]]).toEqual([false, ['25']])
})

test('waits for an unreachable cluster and reloads when it is back', async () => {
  for (const name of ['a', 'b']) await run('put', name, `of ${name}`)
  const [host = '', port] = server.endpoint.replace('http://', '').split(':')
  await using proxy = await startCuttingProxy({ target: { host, port: Number(port) } })
  const shortTimeouts = { ETCDCTL_COMMAND_TIMEOUT: '2s', ETCDCTL_DIAL_TIMEOUT: '1s' }
  const proxied = { ...shortTimeouts, ETCDCTL_ENDPOINTS: `http://127.0.0.1:${proxy.port}` }
  const screen = startBrowse([], defaultSize, proxied)
  await screen.waitForScreen(/▸ a +of a[\s\S]*History/)
  proxy.refuse()
  screen.type('j')
  await screen.waitForScreen(/closes the connection without a response/)
  proxy.resume()
  await run('put', 'b', 'new')
  await screen.waitForScreen(/▸ b +new +│ new/)
  screen.type('q')
  await screen.ended
  openSessions.delete(screen)
})

test('a user restricted to one prefix sees its keys and the permission errors', async () => {
  await run('put', '/app/k', 'v')
  await run('put', '/other/k', 'v')
  for (const args of [
    ['role', 'add', 'app'],
    ['role', 'grant-permission', 'app', 'read', '/app/', '--prefix'],
    ['user', 'add', 'root:r'],
    ['user', 'grant-role', 'root', 'root'],
    ['user', 'add', 'ann:a'],
    ['user', 'grant-role', 'ann', 'app'],
    ['auth', 'enable'],
  ]) {
    await run(...args)
  }
  try {
    const screen = startBrowse(['/app/'], defaultSize, { ETCDCTL_USER: 'ann:a' })
    await screen.waitForScreen(/▸ k +v/)
    screen.type('d')
    await screen.waitForScreen(/Refused: this user may not write \/app\/k/)
    screen.type('\x1b')
    await screen.waitForScreen(/▸ k/)
    screen.type('\x7f')
    await screen.waitForScreen(/limit.+read:.+prefix.+\/app\//s)
  } finally {
    await run('auth', 'disable', '--user', 'root:r')
  }
})

test('escapes arbitrary text and fits it into every terminal size', async () => {
  await run('put', 'a\x1b[31m\n', 'red\x1b]0;\u202e')
  await run('put', 'wide/日本語/🎉', `${'文'.repeat(300)}\t.`)
  await run('put', 'binary', '\udc80\udcff\0')
  const screen = startBrowse([], { columns: 60, rows: 20 })
  for (const [columns, rows] of [
    [60, 20],
    [80, 24],
    [120, 40],
    [200, 60],
    [20, 6],
    [3, 2],
  ]) {
    screen.resize({ columns: columns ?? 0, rows: rows ?? 0 })
    // The fake terminal throws if a character does not fit.
    for (const key of 'jjkk\rh\x1b') screen.type(key)
    await new Promise((resolve) => setImmediate(resolve))
  }
  screen.resize(defaultSize)
  await screen.waitForScreen(/a\\x1b\[31m\\n +binary[\s\S]*72 65 64 1b/)
  screen.type('Y')
  await screen.waitForScreen(/Copied/)
  expect(screen.terminal.clipboard).not.toBe('')
})

test.each(realisticValues.filter(({ name }) => ['pem', 'large-line', 'chinese'].includes(name)))(
  'the history shows the change of $name at 80 columns',
  async ({ name, before, after, changed }) => {
    await using etcd = new Etcd(server.endpoint)
    for (const value of [before, after]) await etcd.put(name, value)
    const screen = startBrowse([], { columns: 80, rows: 24 })
    await screen.waitForScreen(/2 changes/)
    screen.type('h')
    const [diff] = (await screen.waitForScreen(/revision \d+ → revision/)).split('History')
    const lines = diff.replace(/.*│|\s/g, '')
    expect(lines).toMatch(new RegExp(`-.*${changed[0]}.*\\+.*${changed[1]}`))
  },
)

test('moving down one row writes less than 4 KiB to the terminal', async () => {
  const puts = Array.from({ length: 60 }, (_, at) => `put key${String(at).padStart(2, '0')} ${at}`)
  await run('txn', ...puts.flatMap((put) => ['--then', put]))
  const screen = startBrowse([], { columns: 120, rows: 40 })
  await screen.waitForScreen(/▸ key00 +0/)
  const before = screen.bytesWritten()
  screen.type('j')
  await screen.waitForScreen(/key01 +text[\s\S]*▸ key01/)
  expect(screen.bytesWritten() - before).toBeLessThan(4096)
})

test('fails with a one-line error if there is no terminal', async () => {
  const { code, lastError } = await tsctl.run(['browse'], env)
  expect([code, lastError]).toEqual([1, expect.stringMatching(/^Error: browse needs a terminal/)])
})
