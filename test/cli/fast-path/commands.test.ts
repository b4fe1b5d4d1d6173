// Which command lines are plain ones, and that those ask the server for what the tool would ask.
import type { IncomingHttpHeaders } from 'node:http2'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseFastCommand } from '../../../src/cli/fast-path/commands.js'
import { answer, bareServer } from '../../protocol/grpc/http2-server.js'
import { run } from '../framework/run.js'
import { runWithFastPath } from './run.js'

function plain(line: string, env: Record<string, string> = {}, hasContexts = false) {
  return parseFastCommand(line.split(' '), { env, hasContexts: () => hasContexts })
}

test.each([
  ['get k', {}, { host: '127.0.0.1', port: 2379 }],
  ['get k', { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: 'a:1,b:2' }, { host: 'a', port: 1 }],
  ['get k --endpoints http://c.d:3', { ETCDCTL_ENDPOINTS: 'a:1' }, { host: 'c.d', port: 3 }],
  ['--endpoints=c:3 put k v', { ETCDCTL_CERT: '' }, { host: 'c', port: 3 }],
])('`%s` with %j is plain', (line, env, address) => {
  expect(plain(line, env)?.request.address).toEqual(address)
})

test.each([
  ['get k', { ETCDCTL_CERT: 'file' }],
  ['get k', { TSCTL_CONTEXT: 'prod' }],
  ['get k --endpoints=https://a:1', {}],
  ['get k --endpoints=a:1,https://a:1', {}],
  ['get k --endpoints=a:65536', {}],
  ['get k --endpoints=a:1 --endpoints=b:1', {}],
  ['get k --endpoints', {}],
  ['get k -w table', {}],
  ['get k', { ETCDCTL_WRITE_OUT: 'yaml' }],
  ['put k v -w json', {}],
  ['del k --prefix', {}],
  ['get k --prefix=true', {}],
  ['get k --limit=0x1', {}],
  ['get k --consistency=x', {}],
  ['get k --sort-by=key', {}],
  ['get k --order=UP', {}],
  ['lease list --order=ASCEND', {}],
  ['get k --command-timeout=10ms', {}],
  ['put k v --rev=1', {}],
  ['get k \ufffd', {}],
  ['put k', {}],
  ['put k v w', {}],
  ['put -- k v', {}],
  [`put ${'k'.repeat(9)} v w`, {}],
  ['member add', {}],
  ['version', {}],
  ['get k --prefix', {}],
  ['put k v --prev-kv', {}],
  ['get k --command-timeout=11s', {}],
  ['lease list', {}],
  ['watch k --rev=1', {}],
])('`%s` with %j is left to the tool', (line, env) => {
  expect(plain(line, env)).toBeUndefined()
})

test('a file of contexts counts where nobody names a cluster', () => {
  expect(plain('get k', {}, true)).toBeUndefined()
  expect(plain('get k', { ETCDCTL_ENDPOINTS: 'a:1' }, true)).toBeDefined()
})

test('the server is asked for the same, whatever the words are', async () => {
  const seen: [headers: IncomingHttpHeaders, body: string][] = []
  const { port } = await bareServer(async (stream, _index, headers) => {
    const { 'grpc-timeout': _, ...others } = headers
    const pieces: Buffer[] = []
    for await (const piece of stream) pieces.push(piece)
    seen.push([others, Buffer.concat(pieces).toString('latin1')])
    answer(stream, '')
  })
  const endpoint = `127.0.0.1:${port}`
  const word = fc.constantFrom(
    ...['get', 'put', 'member', 'list', 'key', 'ключ', '', '-1', '--', '--nonsense', '-w', 'json'],
    ...['--prefix', '--keys-only', '--print-value-only', '--prefix=false', '--endpoints', endpoint],
  )
  const first = fc.constantFrom('get', 'put', 'member', '-w=json')
  const line = fc.oneof(
    fc.tuple(first, fc.array(word, { maxLength: 4 })).map(([command, more]) => [command, ...more]),
    fc
      .tuple(
        fc.constantFrom(
          ['get', 'key'],
          ['put', 'key', 'value'],
          ['put', 'key', 'value', '--lease=7fffffffffffffff'],
          ['del', 'key'],
          ['member', 'list'],
        ),
        fc.shuffledSubarray(
          [
            '--keys-only',
            '--print-value-only',
            '--rev=7',
            '--consistency=s',
            '--command-timeout=9s',
            '--prefix',
            '--prev-kv',
          ],
          { maxLength: 2 },
        ),
      )
      .map((parts) => parts.flat()),
  )
  const env = fc.constantFrom({}, { ETCDCTL_WRITE_OUT: 'json' }, { ETCDCTL_API: '3' })
  let plainCount = 0
  await fc.assert(
    fc.asyncProperty(line, env, async (words, own) => {
      const around = { env: { ETCDCTL_ENDPOINTS: endpoint, ...own } }
      const { code, stdout, stderr } = await run(words, { ...around, connection: 'real' })
      const asked = seen.splice(0)
      const { usedFullCli, ...result } = await runWithFastPath(words, around)
      expect(result).toEqual({ code, stdout: `${stdout}`, stderr })
      expect(seen.splice(0)).toEqual(asked)
      if (!usedFullCli) plainCount++
    }),
    { numRuns: 500 },
  )
  expect(plainCount).toBeGreaterThan(50)
})
