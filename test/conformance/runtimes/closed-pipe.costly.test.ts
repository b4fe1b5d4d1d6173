// These tests give both runtimes an idle watch whose reader goes away. A watch that does not notice
// that never ends, which fails its test.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { needsLinuxShell, onEachRuntime, runScript } from './runtimes.js'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server.stop())

const prelude = `
  revision=$(tsctl put k done -w fields | awk '/"Revision"/ { print $3 }')
  # Runs a watch, and prints its exit code on standard error.
  watch() { tsctl watch "$@"; echo "exit $?" >&2; }
  # Reads the whole event, so that no write of the watch can fail.
  reader() { grep -m1 -x done; }
  # Returns when a watch that has started later has noticed a closed pipe.
  later() { tsctl watch idle | true; }
  mkfifo gate
`

const run = (script: string, env: Record<string, string> = {}) =>
  onEachRuntime((runtime) =>
    runScript(runtime, prelude + script, { ETCDCTL_ENDPOINTS: server.endpoint, ...env }),
  )

describe('the built program ends a watch whose reader has gone', needsLinuxShell, () => {
  test.each([
    ['a plain watch', 'watch k --rev $revision'],
    ['before --timeout', 'watch k --initial --timeout 1h'],
    ['with a command', 'watch k --rev $revision -- true'],
  ])('%s', async (_what, watch) => {
    const result = await run(`${watch} | reader`)
    expect(result).toEqual({ code: 0, stdout: 'done\n', stderr: 'exit 0\n' })
  })

  test.each([
    ['without any event', 'watch idle'],
    ['with a condition that no event has met', 'watch k --initial --where value=other'],
  ])('%s', async (_what, watch) => {
    expect(await run(`${watch} | true`)).toEqual({ code: 0, stdout: '', stderr: 'exit 0\n' })
  })

  test('after a first run with --state has saved its file', async () => {
    const result = await run('watch k --state state | true; [ $(cat state) = $revision ]')
    expect(result).toEqual({ code: 0, stdout: '', stderr: 'exit 0\n' })
  })

  test('with output that is still queued, which --state then repeats', async () => {
    const result = await run(`
      seq 100000 | tsctl put k >/dev/null; echo $revision >state
      watch k --state state | { head -c1 >/dev/null; later; }
      tsctl watch k --state state --count 1 | tail -2`)
    expect(result).toEqual({ code: 0, stdout: '100000\n\n', stderr: 'exit 0\n' })
  })

  test('with --state, which then resumes after the last event', async () => {
    const result = await run(`
      watch k --initial --state state | reader; tsctl put k next >/dev/null
      tsctl watch k --initial --state state --count 1`)
    expect(result).toEqual({ code: 0, stdout: 'done\nPUT\nk\nnext\n', stderr: 'exit 0\n' })
  })

  test.each([
    ['succeeds', 0, 'saved\n', /^finished\nexit 0\n$/],
    ['fails', 3, '', /^finished\ncommand .*exit status 3\)\nexit 1\n$/],
  ])('after a running command that %s', async (_what, status, saved, stderr) => {
    const result = await run(`
      echo $((revision - 1)) >state
      watch k --state state -- sh -c 'read _ <gate; echo finished >&2; exit ${status}' |
        { reader; exec <&-; later; echo >gate; }
      if [ $(cat state) = $revision ]; then echo saved; fi`)
    const stdout = `done\n${saved}`
    expect(result).toEqual({ code: 0, stdout, stderr: expect.stringMatching(stderr) })
  })
})

describe('the built program continues a watch', needsLinuxShell, () => {
  // A watch with --count would not observe its reader, so a failing command ends this one.
  const stopAtNext = '-- sh -c "! printenv ETCD_WATCH_VALUE | grep -q next"'
  const twoEvents = `watch k --rev $revision ${stopAtNext}`
  const putNext = 'later; tsctl put k next >/dev/null'
  const stderr = expect.stringMatching(/^command .*exit status 1\)\n(exit 1\n)?$/)
  const expected = { code: 0, stdout: 'done\nPUT\nk\nnext\n', stderr }

  test('whose reader is only slow, and leaves the pipe blocking', async () => {
    const flags = 'grep flags /proc/self/fdinfo/3 3>&1'
    const watch = `{ ${flags} >before; ${twoEvents}; ${flags} >after; }`
    const script = `${watch} | { reader; ${putNext}; cat; }; cmp before after`
    expect(await run(script)).toEqual(expected)
  })

  test('whose named FIFO is opened again', async () => {
    const script = `
      mkfifo f; ${twoEvents} >f &
      { reader; later; } <f; later
      exec 3<>f; ${putNext}; wait; echo end >&3; sed -n '/^end$/q;p' <&3`
    expect(await run(script)).toEqual(expected)
  })

  test('whose pipe is also open for reading, and does not read it', async () => {
    const script = `${twoEvents} 1<>/dev/stdout | { later; reader; ${putNext}; cat; }`
    expect(await run(script)).toEqual(expected)
  })

  test('whose socket the peer has shut down for sending', async () => {
    const peer = `
      const args = ['watch', 'k', ...process.argv.slice(1)]
      const shell = ['-c', 'exec tsctl "$@" >&3', 'sh', ...args]
      const socket = child_process.spawn('sh', shell, { stdio: [0, 1, 2, 'pipe'] }).stdio[3]
      socket.end().pipe(process.stdout)`
    const script = `node -e "$PEER" -- --rev $revision ${stopAtNext} | { reader; ${putNext}; cat; }`
    expect(await run(script, { PEER: peer })).toEqual(expected)
  })
})
