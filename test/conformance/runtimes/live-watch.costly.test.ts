// These tests give both runtimes a busy watch, with one event in each response, and each kind of
// output and reader.
import { describe, expect, test } from 'vitest'
import { WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { startFakeServer, untilAborted } from '../../support/servers/fake-server.js'
import { needsLinuxShell, runScript, runtimes } from './runtimes.js'

/** The output is many times the capacity of a pipe. */
const events = Array.from({ length: 5000 }, (_, index) => ({
  revision: String(index + 2),
  key: `k${index}`,
  value: 'ü'.repeat(index % 1000 === 500 ? 40_000 : index % 300),
}))

const expected = Buffer.from(events.map(({ key, value }) => `PUT\n${key}\n${value}\n`).join(''))

/** Runs a script in which WATCH receives the events. The server then cancels it, unless `stays`. */
async function run(script: string, { stays = false } = {}) {
  const server = await startFakeServer({
    streams: {
      'Watch/Watch': async (stream) => {
        const send = (fields: Parameters<typeof WatchResponse.fromPartial>[0]) =>
          stream.write(WatchResponse.encode(WatchResponse.fromPartial(fields)).finish())
        await send({ header: { revision: '1' }, created: true })
        for (const { revision, key, value } of events) {
          const kv = { key: Buffer.from(key), value: Buffer.from(value), mod_revision: revision }
          await send({ header: { revision }, events: [{ kv }] })
        }
        if (!stays) await send({ canceled: true, cancel_reason: 'the end' })
        await untilAborted(stream.signal)
      },
    },
  })
  const line = script.replaceAll('WATCH', `tsctl watch k --prefix --endpoints=${server.endpoint}`)
  const outputs = []
  for (const runtime of runtimes) outputs.push((await runScript(runtime, line)).stdout)
  return outputs
}

const onAll = (output: unknown) => runtimes.map(() => output)

describe('a busy watch', needsLinuxShell, () => {
  test.each([
    ['a socket', 'WATCH'],
    ['a pipe', 'WATCH | cat'],
    ['a slow reader', 'WATCH | dd bs=7 status=none'],
    ['a file', 'WATCH >f; cat f'],
    ['a terminal', `script -qec "WATCH 2>/dev/null" /dev/null </dev/null | tr -d '\\r'`],
  ])('writes every event once to %s', async (_what, script) => {
    const outputs = await run(script)
    const areEqual = outputs.map((output) => Buffer.from(output, 'latin1').equals(expected))
    expect(areEqual).toEqual(onAll(true))
  })

  test('reports its cancellation after the last event', async () => {
    const end = /ü?\nwatch was canceled \(.*the end\)\nError: watch is canceled by the server\n$/
    expect(await run('WATCH 2>&1 | tail -3')).toEqual(onAll(expect.stringMatching(end)))
  })

  test('ends silently when its reader has gone', async () => {
    const script = '{ WATCH 2>&3; echo $? >&3; } 3>status | head -c 200000 >/dev/null; cat status'
    expect(await run(script, { stays: true })).toEqual(onAll('0\n'))
  })

  // The shell keeps both ends of the pipe open, and stops reading after the first bytes. --debug
  // makes the command use standard error too.
  test.each([
    ['TERM', 143],
    ['KILL', 137],
  ])('with a stalled reader ends on SIG%s, and leaves the pipe blocking', async (signal, code) => {
    const script = `
      mkfifo f; exec 3<>f 4>f; grep flags /proc/$$/fdinfo/4 >before
      WATCH --debug >&4 2>&4 & head -c 200000 <&3 >/dev/null
      kill -${signal} $!; wait $!; echo $?
      grep flags /proc/$$/fdinfo/4 | cmp - before`
    expect(await run(script, { stays: true })).toEqual(onAll(`${code}\n`))
  })
})
