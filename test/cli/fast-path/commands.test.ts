// These tests check which command lines take the fast path, which runs simple commands without
// loading the full CLI, and that it sends the same requests as the full CLI.
import type { IncomingHttpHeaders } from 'node:http2'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseFastCommand } from '../../../src/cli/fast-path/commands.js'
import { run } from '../../support/cli/run.js'
import { bareServer, sendResponse } from '../../support/grpc/http2-server.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { runWithFastPath } from './run.js'

const parseLine = (line: string, env: Record<string, string> = {}) =>
  parseFastCommand(line.split(' '), { env, program: 'tsctl' })

test.each([
  ['get k', {}, { host: '127.0.0.1', port: 2379 }],
  ['get k', { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: 'a:1,b:2' }, { host: 'a', port: 1 }],
  ['get k --endpoints http://c.d:3', { ETCDCTL_ENDPOINTS: 'a:1' }, { host: 'c.d', port: 3 }],
  ['--endpoints=c:3 put k v', { ETCDCTL_CERT: '' }, { host: 'c', port: 3 }],
])('`%s` with %j takes the fast path', async (line, env, address) => {
  expect((await parseLine(line, env))?.request.address).toEqual(address)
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
])('`%s` with %j falls back to the full CLI', async (line, env) => {
  expect(await parseLine(line, env)).toBeUndefined()
})

test('the member list of a proxy gets the warning of the full CLI', async () => {
  // The response has no header, and one member that has only the name p.
  const { port } = await bareServer((stream) => sendResponse(stream, '\x12\x03\x12\x01p'))
  const result = await runWithFastPath(['member', 'list', `--endpoints=127.0.0.1:${port}`])
  expect(result).toMatchObject({ code: 0, stdout: '0, started, p, , , false\n' })
  expect(result.stderr).toContain('grpc-proxy')
})

test('sends the same requests as the full CLI for any arguments', async () => {
  const requests: [headers: IncomingHttpHeaders, body: string][] = []
  const { port } = await bareServer(async (stream, _index, headers) => {
    const { 'grpc-timeout': _, ...others } = headers
    const chunks: Buffer[] = []
    for await (const chunk of stream) chunks.push(chunk)
    requests.push([others, Buffer.concat(chunks).toString('latin1')])
    sendResponse(stream, '')
  })
  const endpoint = `127.0.0.1:${port}`
  const argument = fc.constantFrom(
    ...['get', 'put', 'member', 'list', 'key', 'ключ', '', '-1', '--', '--nonsense', '-w', 'json'],
    ...['--prefix', '--keys-only', '--print-value-only', '--prefix=false', '--endpoints', endpoint],
  )
  const first = fc.constantFrom('get', 'put', 'member', '-w=json')
  const line = fc.oneof(
    fc
      .tuple(first, fc.array(argument, { maxLength: 4 }))
      .map(([command, more]) => [command, ...more]),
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
  const numRuns = repetitions({ always: 80, all: 500 })
  let fastPathCount = 0
  await fc.assert(
    fc.asyncProperty(line, env, async (args, extraEnv) => {
      const options = { env: { ETCDCTL_ENDPOINTS: endpoint, ...extraEnv } }
      const { code, stdout, stderr } = await run(args, { ...options, connection: 'real' })
      const fullCliRequests = requests.splice(0)
      const { usedFullCli, ...result } = await runWithFastPath(args, options)
      expect(result).toEqual({ code, stdout: `${stdout}`, stderr })
      expect(requests.splice(0)).toEqual(fullCliRequests)
      if (!usedFullCli) fastPathCount++
    }),
    { numRuns },
  )
  expect(fastPathCount).toBeGreaterThan(numRuns / 10)
})
