// The screen of `tsctl browse` on a terminal in memory, above a running server.
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { tsctl } from '../../../conformance/tools.js'
import { eventually } from '../../../support/cluster.js'
import { startCuttingProxy } from '../../../support/cutting-proxy.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { type Browsing, browse, type Size } from './terminal.js'

let server: Embedded
let folder: string
let env: Record<string, string>
const open = new Set<Browsing>()

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  folder = await mkdtemp(path.join(tmpdir(), 'browse-'))
  env = { ETCDCTL_ENDPOINTS: server.endpoint, XDG_STATE_HOME: folder }
})
afterEach(async () => {
  for (const one of open) {
    one.type('\x03')
    await one.ended
  }
  open.clear()
  await run('del', '', '--prefix')
})
afterAll(async () => {
  await server[Symbol.asyncDispose]()
  await rm(folder, { recursive: true })
})

async function run(...words: string[]): Promise<string> {
  const { code, stdout, lastError } = await tsctl.run(words, env)
  expect(`${code} ${lastError}`, words.join(' ')).toBe('0 ')
  return stdout
}

const usual: Size = { columns: 100, rows: 24 }

function start(words: readonly string[] = [], size = usual, more = {}): Browsing {
  const browsing = browse(words, { size, env: { ...env, ...more } })
  open.add(browsing)
  return browsing
}

test('a key is found by its value, its past put back, and that undone', async () => {
  await run('put', '/app/mode', 'live')
  await run('put', '/app/mode', 'broken')
  await run('put', '/other', 'x')
  const screen = start()
  await screen.shows(/▸ \/app\/ +1 key/)
  screen.type('/BROKE\r')
  await screen.shows(/▸ \/app\/mode +broken/)
  await screen.shows(/History {2}2 changes/)
  screen.type('hj')
  await screen.shows(/\+ live/)
  screen.type('b')
  await screen.shows(/~ \/app\/mode {2}broken → live[\s\S]*Write 1 key\? \[y\/N\]/)
  screen.type('y')
  await screen.shows(/done at revision \d+, u undoes it/)
  expect(await run('get', '/app/mode', '--print-value-only')).toBe('live\n')
  screen.type('u')
  await screen.shows(/Undo: .*[\s\S]*live → broken/)
  screen.type('y')
  await screen.shows(/Undo: .* done at/)
  expect(await run('get', '/app/mode', '--print-value-only')).toBe('broken\n')
})

test('what others write appears, and the cursor stays on its key', async () => {
  for (const name of ['b', 'd']) await run('put', name, name)
  const screen = start()
  await screen.shows(/▸ b +b/)
  screen.type('j')
  await screen.shows(/▸ d +d/)
  await run('put', 'a', 'new')
  await run('put', 'c/1', '1')
  await run('put', 'd', 'changed')
  await run('del', 'b')
  await screen.shows(/ a +new.*\n {2}c\/ +1 key.*\n▸ d +changed/)
  await run('del', 'c/', '--prefix')
  await screen.shows(/ a +new.*\n▸ d +changed/)
})

test('a value is edited as its author wrote it, and a new key made', async () => {
  await run('put', 'j', '{"a":1,"b":[2]}')
  const screen = start([], usual, { EDITOR: 'sed -i s/1/7/' })
  await screen.shows(/▸ j[\s\S]*"b": \[/)
  screen.type('e')
  await screen.shows(/Change j[\s\S]*a 1 → 7[\s\S]*Write 1 key/)
  screen.type('y')
  await screen.shows(/Change j: done/)
  expect(await run('get', 'j', '--print-value-only')).toBe('{"a":7,"b":[2]}\n')
  screen.type('n/x\ry z\r')
  await screen.shows(/New key \/x[\s\S]*\+ \/x {2}y z/)
  screen.type('y')
  await screen.shows(/New key \/x: done/)
  expect(await run('get', '/x', '--print-value-only')).toBe('y z\n')
})

test('nothing is written without a yes, and letters that are pasted do nothing', async () => {
  await run('put', 'k', 'v')
  const screen = start()
  await screen.shows(/▸ k +v/)
  screen.type('\x1b[200~dy\x1b[201~')
  screen.type('d')
  await screen.shows(/Delete 1 key\? \[y\/N\]/)
  screen.type('n')
  await screen.shows(/Nothing was changed/)
  expect(await run('get', 'k', '--print-value-only')).toBe('v\n')
})

test('a click chooses in the list, and only where the list is', async () => {
  for (const name of ['a', 'b', 'c']) await run('put', name, `of ${name}`)
  const screen = start()
  await screen.shows(/▸ a +of a/)
  const [onB, onC] = ['\x1b[<0;3;3M', '\x1b[<0;3;4M']
  screen.type('?')
  await screen.shows(/another cluster or backup/)
  screen.paste(onC)
  screen.type('?')
  await screen.shows(/▸ a +of a/)
  screen.paste(onB)
  await screen.shows(/▸ b +of b/)
})

test('a write comes to its end before the screen does', async () => {
  await run('put', 'k', 'v')
  const screen = start()
  await screen.shows(/▸ k +v/)
  screen.type('d')
  await screen.shows(/Delete 1 key/)
  screen.type('yq')
  await screen.ended
  expect(await run('get', 'k')).toBe('')
})

test('a process that is ended waits for its editor, and gives the terminal back', async () => {
  await run('put', 'k', 'v')
  const [begun, left] = ['begun', 'left'].map((name) => path.join(folder, name))
  const EDITOR = `trap 'touch ${left}; exit 1' TERM; touch ${begun}; while :; do sleep 0.05; done #`
  const screen = start([], usual, { EDITOR, PATH: process.env.PATH ?? '' })
  await screen.shows(/▸ k +v/)
  screen.type('e')
  await eventually('the editor is there', async () => existsSync(`${begun}`) || undefined)
  screen.interrupt()
  await screen.ended
  expect(existsSync(`${left}`)).toBe(true)
  expect([screen.isRaw(), [...screen.terminal.modes]]).toEqual([false, ['25']])
})

test('SIGTERM while a file is being opened ends it before there is a screen', async () => {
  const file = path.join(folder, 'opened.db')
  await run('snapshot', 'save', file)
  const screen = start(['--from', file])
  screen.interrupt()
  await screen.ended
  expect([screen.isRaw(), screen.terminal.text().trim()]).toEqual([false, ''])
})

test('a read-only context, a file and the past are not changed', async () => {
  await run('put', 'k', 'v')
  const file = path.join(folder, 'keys.db')
  await run('snapshot', 'save', file)
  const screen = start(['--from', file])
  await screen.shows(/READ ONLY[\s\S]*▸ k +v/)
  screen.type('d')
  await screen.shows(/Only a cluster can be changed/)
})

test('c leads to the other clusters that have a name, and back', async () => {
  await run('put', 'k', 'v')
  const home = { XDG_CONFIG_HOME: folder }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--read-only']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = start([], usual, home)
  await screen.shows(/▸ k +v/)
  screen.type('c')
  await screen.shows(/where this screen began\n {2}prod .*READ ONLY/)
  screen.type('j\r')
  await screen.shows(/READ ONLY\n▸ k +v/)
  screen.type('d')
  await screen.shows(/is read-only/)
  screen.type('c')
  await screen.shows(/▸ .*where this screen began/)
  screen.type('\r')
  await screen.shows(/^(?!.*READ ONLY).*\n▸ k +v/)
})

test('the password of another cluster is no list of commands', async () => {
  await run('put', 'k', 'v')
  const home = { XDG_CONFIG_HOME: await mkdtemp(path.join(folder, 'config-')) }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--user', 'ann']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = start([], usual, home)
  await screen.shows(/▸ k +v/)
  screen.type('c')
  await screen.shows(/ {2}prod/)
  screen.type('j\r')
  const { modes } = screen.terminal
  await eventually('the question has the terminal', async () => !modes.has('1049') || undefined)
  screen.type('q\r')
  await screen.shows(/^ prod [\s\S]*▸ k +v/)
  expect([screen.isRaw(), modes.has('1049')]).toEqual([true, true])
  screen.type('h')
  await screen.shows(/▸ +\d+ v/)
})

test('what is missing is said once, however many keys lack it', async () => {
  for (const name of ['a', 'b']) await run('put', name, name)
  const home = { XDG_CONFIG_HOME: await mkdtemp(path.join(folder, 'config-')) }
  const context = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', '/none']
  expect((await tsctl.run(context, { ...env, ...home })).code).toBe(0)
  const screen = start(['--context', 'prod'], usual, home)
  await screen.shows(/▸ a [\s\S]*History/)
  screen.type('j')
  await screen.shows(/▸ b [\s\S]*History/)
  screen.type('q')
  await screen.ended
  expect(screen.said()).toMatch(/^there is no backup in .*\n$/)
})

test('the terminal is given back as it was', async () => {
  const screen = start()
  await screen.shows(/No keys here/)
  expect([screen.isRaw(), screen.terminal.modes.has('1049')]).toEqual([true, true])
  screen.type('q')
  expect(await screen.ended).toBe(0)
  expect([screen.isRaw(), [...screen.terminal.modes]]).toEqual([false, ['25']])
})

test('a cluster that goes away is waited for, and read again', async () => {
  for (const name of ['a', 'b']) await run('put', name, `of ${name}`)
  const [host = '', port] = server.endpoint.replace('http://', '').split(':')
  await using proxy = await startCuttingProxy({ target: { host, port: Number(port) } })
  const short = { ETCDCTL_COMMAND_TIMEOUT: '2s', ETCDCTL_DIAL_TIMEOUT: '1s' }
  const proxied = { ...short, ETCDCTL_ENDPOINTS: `http://127.0.0.1:${proxy.port}` }
  const screen = start([], usual, proxied)
  await screen.shows(/▸ a +of a[\s\S]*History/)
  proxy.refuse()
  screen.type('j')
  await screen.shows(/closes the connection without an answer/)
  proxy.resume()
  await run('put', 'b', 'new')
  await screen.shows(/▸ b +new +│ new/)
  screen.type('q')
  await screen.ended
  open.delete(screen)
})

test('a user of one prefix sees that, and what is refused', async () => {
  await run('put', '/app/k', 'v')
  await run('put', '/other/k', 'v')
  for (const words of [
    ['role', 'add', 'app'],
    ['role', 'grant-permission', 'app', 'read', '/app/', '--prefix'],
    ['user', 'add', 'root:r'],
    ['user', 'grant-role', 'root', 'root'],
    ['user', 'add', 'ann:a'],
    ['user', 'grant-role', 'ann', 'app'],
    ['auth', 'enable'],
  ]) {
    await run(...words)
  }
  try {
    const screen = start(['/app/'], usual, { ETCDCTL_USER: 'ann:a' })
    await screen.shows(/▸ k +v/)
    screen.type('d')
    await screen.shows(/Refused: this user may not write \/app\/k/)
    screen.type('\x1b')
    await screen.shows(/▸ k/)
    screen.type('\x7f')
    await screen.shows(/denied|may not|permission/)
  } finally {
    await run('auth', 'disable', '--user', 'root:r')
  }
})

test('any text stays text, and fits at every size', async () => {
  await run('put', 'a\x1b[31m\n', 'red\x1b[0m\u202e')
  await run('put', 'wide/日本語/🎉', `${'文'.repeat(300)}\t.`)
  await run('put', 'binary', '\udc80\udcff\0')
  const screen = start([], { columns: 60, rows: 20 })
  for (const [columns, rows] of [
    [60, 20],
    [80, 24],
    [120, 40],
    [200, 60],
    [20, 6],
    [3, 2],
  ]) {
    screen.resize({ columns: columns ?? 0, rows: rows ?? 0 })
    // A character that does not fit would be an error of this terminal.
    for (const key of 'jjkk\rh\x1b') screen.type(key)
    await new Promise((resolve) => setImmediate(resolve))
  }
  screen.resize(usual)
  await screen.shows(/a\\x1b\[31m\\n +binary[\s\S]*72 65 64 1b/)
  screen.type('y')
  await screen.shows(/Copied/)
  expect(screen.terminal.clipboard).not.toBe('')
})

test('one step down in a list sends little', async () => {
  for (let at = 0; at < 60; at++) await run('put', `key${String(at).padStart(2, '0')}`, `${at}`)
  const screen = start([], { columns: 120, rows: 40 })
  await screen.shows(/▸ key00 +0/)
  const before = screen.sent()
  screen.type('j')
  await screen.shows(/key01 +text[\s\S]*▸ key01/)
  expect(screen.sent() - before).toBeLessThan(4096)
})

test('without a terminal it says so, in one line', async () => {
  const { code, lastError } = await tsctl.run(['browse'], env)
  expect([code, lastError]).toEqual([1, expect.stringMatching(/^Error: browse needs a terminal/)])
})
