// These tests cover the behavior that all commands share: command lookup, help, errors, exit codes
// and output handling. No server runs; a stub replaces the connection.
import { Writable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { bytesToArg } from '../../src/cli/command.js'
import { helpSections } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import { ConnectionError } from '../../src/connection/errors.js'
import { ContextError } from '../../src/platform/abort/context-error.js'
import { PutResponse, RangeResponse, WatchResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { toDialError } from '../../src/protocol/grpc/client/dial-error.js'
import { failing, lastLine, run } from '../support/cli/run.js'

const emptyRange = {
  rangeRaw: async () => Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish()),
}

describe('command lookup', () => {
  test('prints help when there are no arguments', async () => {
    const { code, stdout, stderr } = await run([])
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(`${stdout}`).toMatch(/^tsctl .*\nThe manual .*\n\nUsage:\n {2}tsctl \[command\]\n/)
  })

  test.each([
    [['version']],
    [['ver']],
    [['--endpoints', 'x', 'version']],
    [['-w', 'json', '--hex', 'version']],
    [['--endpoints=x', 'vers']],
  ])('%j runs the version command', async (args) => {
    const { code, stdout } = await run(args)
    expect(code).toBe(0)
    expect(`${stdout}`).toBe('etcdctl version: 3.7.4\nAPI version: 3.7\n')
  })

  test('accepts abbreviated subcommand names', async () => {
    const { stderr, code } = await run(['mem', 'rem', 'zz'], { program: 'etcdctl' })
    expect(code).toBe(128)
    expect(stderr).toMatch(/^Error: bad member ID arg/)
  })

  test('does not abbreviate tsctl-only commands, so abbreviations resolve as in etcdctl', async () => {
    const { code, stdout } = await run(['s'])
    expect(code).toBe(0)
    expect(`${stdout}`).toContain('Usage:\n  tsctl snapshot [command]\n')
  })

  test('rejects an unknown command and suggests similar names', async () => {
    expect(await run(['gett', 'a'])).toMatchObject({
      code: 1,
      stdout: Buffer.of(),
      stderr:
        'Error: unknown command "gett" for "tsctl"\n\nDid you mean this?\n\tget\n\n' +
        "Run 'tsctl --help' for usage.\n",
    })
    expect(await run(['frobnicate'])).toMatchObject({
      code: 1,
      stderr: 'Error: unknown command "frobnicate" for "tsctl"\nRun \'tsctl --help\' for usage.\n',
    })
  })

  test('rejects an ambiguous abbreviation and suggests every match', async () => {
    const { code, stderr } = await run(['de'])
    expect(code).toBe(1)
    expect(stderr).toContain('Did you mean this?\n\tget\n\tdel\n\tdefrag\n')
  })

  test.each([
    [['delete', 'a'], 'del'],
    [['RM', 'a'], 'del'],
    [['set', 'a', 'b'], 'put'],
    [['cluster-health'], 'status\n\tendpoint health'],
    [['restore', '/app'], 'rollback\n\tsnapshot restore'],
    [['apply'], 'import'],
    [['logs'], 'history\n\twatch'],
    [['count'], 'get --prefix --count-only\n\tls -l'],
    [['mv', 'a', 'b'], 'copy --move'],
    [['use-context'], 'context use'],
    [['import', 'a', '--prefix=b'], '--to-prefix'],
    [['ls', '--rev=5'], '--from'],
    [['rollback', '--revision=5'], '--from'],
    [['get', '--prefx', 'a'], '--prefix'],
    [['get', '--prefxi', 'a'], '--prefix'],
    [['get', 'a', '--output', 'wide'], '--write-out'],
    [['get', 'a', '-o', 'json'], '-w jsonl'],
    [['get', 'a', '-prefix'], '--prefix'],
    [['get', 'a', '--endpoint=h:1'], '--endpoints'],
    [['server', '--initial-clustr-state=new'], '--initial-cluster-state'],
  ])('%j prints a suggestion without the full usage text', async (args, suggestion) => {
    const { code, stdout, stderr } = await run(args)
    expect([code > 0, `${stdout}`]).toEqual([true, ''])
    expect(stderr).toMatch(/^Error: unknown (command|flag|shorthand flag)/)
    expect(stderr).toContain(`\n\nDid you mean this?\n\t${suggestion}\n\nRun 'tsctl `)
    expect(stderr.split('\n').length).toBeLessThan(10)
  })

  test('prints the etcdctl usage text after an error when invoked as etcdctl', async () => {
    const { stderr } = await run(['get', '--prefx', 'a'], { program: 'etcdctl' })
    expect(stderr).toMatch(/^Error: unknown flag: --prefx\nUsage:\n {2}etcdctl get .*\n\nFlags:\n/)
    const { stderr: other } = await run(['delete', 'a'], { program: 'etcdctl' })
    expect(other).not.toContain('Did you mean')
  })

  test.each([
    ['context', 'lst', '\nDid you mean this?\n\tset\n\tuse\n\tlist\n\n'],
    ['context', 'ls', '\nDid you mean this?\n\tlist\n\n'],
    ['context', 'current', '\nDid you mean this?\n\tshow\n\n'],
    ['context', 'delete', '\nDid you mean this?\n\tremove\n\n'],
    ['lease', 'create', '\nDid you mean this?\n\tgrant\n\n'],
    ['member', 'swap', 'Available commands: add, list, promote, replace, remove, update\n'],
  ])('%s %s: rejects the unknown subcommand', async (group, subcommand, suggestion) => {
    expect(await run([group, subcommand])).toMatchObject({
      code: 1,
      stdout: Buffer.of(),
      stderr:
        `Error: unknown command "${subcommand}" for "tsctl ${group}"\n${suggestion}` +
        `Run 'tsctl ${group} --help' for usage.\n`,
    })
    expect(await run([group, subcommand, '--help'])).toMatchObject({ code: 0, stderr: '' })
  })

  test.each(['member frob --strict', 'backup frob'])('etcdctl %s is an error', async (line) => {
    const { code, stderr } = await run(line.split(' '), { program: 'etcdctl' })
    expect([code, stderr]).toEqual([1, expect.stringContaining('unknown command "frob"')])
  })

  test('prints the group help for an unknown subcommand when invoked as etcdctl', async () => {
    const { code, stdout, stderr } = await run(['member', 'foo'], { program: 'etcdctl' })
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(`${stdout}`).toContain('Usage:\n  etcdctl member [command]\n')
    expect((await run(['member', 'foo', '--nope'])).stderr).toMatch(/^Error: unknown flag: --nope/m)
  })

  test('treats the argument after an unknown flag as its value', async () => {
    const { code, stderr } = await run(['--nope', 'version', 'get'])
    expect(code).toBe(1)
    expect(stderr).toMatch(/^Error: unknown flag: --nope\nUsage:\n {2}tsctl get /)
  })
})

describe('help', () => {
  test.each([
    [['get', '--help']],
    [['get', '-h', 'a', 'b']],
    [['help', 'get']],
    [['--help', 'get']],
  ])('%j prints the help of get', async (args) => {
    const { code, stdout, stderr } = await run(args)
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    const text = `${stdout}`
    expect(text).toMatch(/^Prints keys and their values: /)
    expect(text).toMatch(/\n\nUsage:\n {2}tsctl get <key>/)
    expect(text).toMatch(/\nExamples:\n {2}# get one key\n {2}tsctl get /)
    expect(text).toMatch(
      /\n {6}--consistency string +read consistency: l \(linearizable\) or s \(serializable\) \(default "l"\)\n/,
    )
    expect(text).not.toContain('--keepalive-time')
    expect(text).toMatch(/\nUse "tsctl options" for a list of global command-line options/)
  })

  test('the overview fits in 80 columns', async () => {
    const lines = `${(await run(['help'])).stdout}`.split('\n')
    expect(lines.filter((line) => line.length > 80)).toEqual([])
  })

  test('lists the commands by group, sorted by name', async () => {
    const text = `${(await run(['help'])).stdout}`
    const titles = text.split('\n').filter((line) => / commands$/.test(line))
    const usedGroups = registry.map(({ helpSection }) => helpSection)
    expect(titles).toEqual(helpSections.filter((group) => usedGroups.includes(group)))
    const kv = /Key-value commands\n((?: .*\n)*)/.exec(text)?.[1]?.match(/^ {2}\S+/gm)
    const kvCommands = registry.filter(({ helpSection }) => helpSection === 'Key-value commands')
    expect(kv).toEqual(kvCommands.map(({ name }) => `  ${name}`).sort())
  })

  test('shows the flags that a subcommand inherits from its group', async () => {
    const text = `${(await run(['help', 'endpoint', 'hashkv'])).stdout}`
    expect(text).toMatch(/\n {2}-h, --help +help for hashkv\n(.*\n)* {6}--rev int/)
    expect(text).toContain('Global Flags:\n      --cluster   ')
  })

  test('reports an unknown help topic on standard error', async () => {
    const { code, stdout, stderr } = await run(['help', 'bogus'])
    expect({ code, stdout: `${stdout}` }).toEqual({ code: 0, stdout: '' })
    expect(stderr).toMatch(/^Unknown help topic \[`bogus`\]\nUsage:\n/)
  })

  test('options lists every global flag', async () => {
    const text = `${(await run(['options'])).stdout}`
    expect(text).toMatch(/^The following options can be passed to any command:\n\n/)
    expect(text).toContain('      --endpoints strings            ')
    expect(text).toContain('(default [127.0.0.1:2379])')
    expect(text).toContain('  -w, --write-out string             ')
    expect(text.split('\n')).toHaveLength(2 + 33 + 1)
  })
})

describe('argument parse errors', () => {
  test('prints the error, a usage line and a pointer to --help on standard error', async () => {
    const { code, stdout, stderr } = await run(['get', 'a', '-w'])
    expect({ code, stdout: `${stdout}` }).toEqual({ code: 1, stdout: '' })
    expect(stderr).toBe(
      "Error: flag needs an argument: 'w' in -w\nUsage:\n  tsctl get <key> [range_end] " +
        '[flags]\n\n' +
        "Run 'tsctl get --help' for its flags.\n",
    )
  })

  test('fails despite --help if another flag is invalid', async () => {
    expect((await run(['get', '--help', '--nope'])).code).toBe(1)
  })
})

describe('exit codes', () => {
  test.each([
    [['put'], 128, 'put command needs 1 argument and input from stdin or 2 arguments'],
    [['get', 'a', '--consistency', 'x'], 4, 'unknown consistency flag "x"'],
    [['get', 'a', '-w', 'nope'], 4, 'unsupported output format'],
    [['compaction', 'abc'], 1, 'strconv.ParseInt: parsing "abc": invalid syntax'],
  ])('%j fails without connecting', async (args, code, message) => {
    const got = await run(args, { connection: () => emptyRange })
    expect({ code: got.code, last: lastLine(got) }).toEqual({ code, last: `Error: ${message}` })
    expect(got.dialled).toEqual([])
  })

  test('exits with 1 and prints the message of a server error', async () => {
    const rangeRaw = failing(new EtcdError('emptyKey'))
    const got = await run(['get', ''], { connection: () => ({ rangeRaw }) })
    expect(got).toMatchObject({ code: 1, stderr: 'Error: etcdserver: key is not provided\n' })
    expect(got.closedCount).toBe(1)
  })

  test('exits with 2 if the connection cannot be established', async () => {
    const connection = (): never => {
      throw new ConnectionError('etcdserver: authentication failed, invalid user ID or password')
    }
    const got = await run(['get', 'a', '--user', 'a:b'], { connection })
    expect(got.code).toBe(2)
    expect(lastLine(got)).toMatch(/^Error: etcdserver: authentication failed/)
  })

  test('prints the cause of a timeout above the error line', async () => {
    const cause = toDialError(
      { host: '127.0.0.1', port: 1 },
      Object.assign(new Error('no'), { code: 'ECONNREFUSED' }),
      { usesTls: false },
    )
    const rangeRaw = failing(new ContextError('deadlineExceeded', { cause }))
    expect(await run(['get', 'a'], { connection: () => ({ rangeRaw }) })).toMatchObject({
      code: 1,
      stderr:
        'nothing listens at 127.0.0.1:1; start the server, or correct the address: ' +
        '--endpoints=HOST:PORT\n' +
        'Error: context deadline exceeded\n',
    })
  })

  test('--debug prints the cause chain down to the root cause', async () => {
    const cause = new Error('the first cause')
    const rangeRaw = failing(new EtcdError('noLeader', { cause }))
    const got = await run(['get', 'a', '--debug'], { connection: () => ({ rangeRaw }) })
    expect(got.stderr).toMatch(/\nError: the first cause\n {4}at /)
    expect(lastLine(got)).toBe('Error: etcdserver: no leader')
  })

  test('as etcdctl, rejects an unsupported output format after sending the request', async () => {
    const requests: unknown[] = []
    const kv = {
      put: async (request: unknown) => {
        requests.push(request)
        return PutResponse.fromPartial({})
      },
    }
    const got = await run(['put', 'k', 'v', '-w', 'table'], {
      connection: () => ({ kv }),
      program: 'etcdctl',
    })
    expect(got.code).toBe(4)
    expect(lastLine(got)).toBe('Error: table not supported as output format')
    expect(requests).toHaveLength(1)
    expect(got.stdout).toHaveLength(0)
  })
})

describe('output', () => {
  const manyKeys = RangeResponse.encode(
    RangeResponse.fromPartial({
      kvs: Array.from({ length: 5000 }, (_, i) => ({
        key: Buffer.from(`k${i}`),
        value: Buffer.alloc(100, i),
      })),
    }),
  ).finish()
  const connection = () => ({ rangeRaw: async () => Buffer.from(manyKeys) })
  const expected = Buffer.concat(
    Array.from({ length: 5000 }, (_, i) => [
      Buffer.from(`k${i}\n`),
      Buffer.alloc(100, i),
      Buffer.from('\n'),
    ]).flat(),
  )

  test('delivers every byte to a slow reader', async () => {
    const got: Buffer[] = []
    const stdout = new Writable({
      highWaterMark: 1,
      write(chunk, _encoding, done) {
        setImmediate(() => {
          got.push(Buffer.from(chunk))
          done()
        })
      },
    })
    expect((await run(['get', '', '--prefix'], { connection, stdout })).code).toBe(0)
    expect(Buffer.concat(got).equals(expected)).toBe(true)
  })

  test.each(['simple', 'json'])(
    'exits silently if the reader closes the pipe during %s output',
    async (format) => {
      let byteCount = 0
      const stdout = new Writable({
        write(chunk: Buffer, _encoding, done) {
          byteCount += chunk.length
          done(byteCount > 1 ? Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }) : null)
        },
      })
      const got = await run(['get', '', '--prefix', '-w', format], { connection, stdout })
      expect(got).toMatchObject({ code: 0, stderr: '', closedCount: 1 })
    },
  )

  test('does not report the cancellation of a watch whose reader closed the pipe', async () => {
    const event = { kv: { key: Buffer.from('k'), value: Buffer.from('v') } }
    const connection = (_options: unknown, { signal }: { signal?: AbortSignal | undefined }) => ({
      async *watch() {
        yield WatchResponse.fromPartial({ events: [event] })
        if (!signal?.aborted)
          await new Promise((resolve) => signal?.addEventListener('abort', resolve))
        throw new ContextError('canceled')
      },
    })
    const stdout = new Writable({
      write: (_chunk, _encoding, done) =>
        done(Object.assign(new Error('write EPIPE'), { code: 'EPIPE' })),
    })
    expect(await run(['watch', 'k'], { connection, stdout })).toMatchObject({ code: 0, stderr: '' })
  })

  test('reports a full disk as an error', async () => {
    const stdout = new Writable({
      write: (_chunk, _encoding, done) =>
        done(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })),
    })
    const got = await run(['version'], { stdout })
    expect(got.code).toBe(6)
    expect(got.stderr).toBe('Error: write to standard output: no space left on device\n')
  })

  test('preserves non-UTF-8 argument bytes in error messages', async () => {
    const got = await run(['frob\udcff'])
    expect(got.stderr).toContain('unknown command')
    const args = ['move-leader', bytesToArg(Buffer.of(0x7a, 0xff))]
    const result = await run(args, { program: 'etcdctl' })
    expect(result.stderr).toBe('Error: strconv.ParseUint: parsing "z\\xff": invalid syntax\n')
  })
})
