// These tests follow the tutorial with tsctl and the bundled server, and in the scheduled tier also
// with a real etcd and with etcdctl. They compare the full output with what the tutorial shows.
// Each step runs twice, with flags and with ETCDCTL_* variables.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { etcdctl, type RunningCommand, tsctl } from '../support/cli/tools.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { withAsciiBorders } from '../support/etcdctl-differences.js'
import { repetitions } from '../support/runner/repetitions.js'
import { installedClusterVersion, isEtcdSince } from '../support/servers/etcd-version.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { runTsctl, startServerProcess } from '../support/servers/server-process.js'
import {
  bundled,
  clientUrl,
  combinations,
  ok,
  peerUrl,
  type RunningServer,
} from './tutorial-servers.js'

const rule = `+${[18, 9, 9, 23, 23, 12].map((width) => '-'.repeat(width)).join('+')}+\n`
const row = (...cells: string[]): string => `| ${cells.join(' | ')} |\n`
const columns = [
  ...['       ID       ', 'STATUS ', ' NAME  '],
  ...['     PEER ADDRS      ', '    CLIENT ADDRS     ', 'IS LEARNER'],
]
const cells = ['8e9e05c52164694d', 'started', 'default', peerUrl, clientUrl, '     false']
const memberTable = `${rule}${row(...columns)}${rule}${row(...cells)}${rule}`

const selected = repetitions({ always: combinations.slice(0, 1), all: combinations })

for (const [name, client, serve] of selected) {
  const isNew = client === tsctl && serve === bundled
  const suite = isNew ? describe : describeWithEtcd
  suite(`the tutorial: ${name}`, () => {
    let server: RunningServer
    const dir = suiteDir()
    beforeAll(async () => {
      server = await serve()
    })
    afterAll(() => server?.[Symbol.asyncDispose]())

    describe.each(['flags', 'variables'] as const)('configured by %s', (how) => {
      const isByFlags = how === 'flags'
      const flags = () => (isByFlags ? [`--endpoints=${server.endpoint}`] : [])
      const env = () => (isByFlags ? {} : { ETCDCTL_ENDPOINTS: server.endpoint })
      const run = (...args: string[]) => client.run([...flags(), ...args], env())
      const start = (...args: string[]) => client.start([...args, ...flags()], env())
      const runTable = (...args: string[]) =>
        isByFlags
          ? run(...args, '--write-out=table')
          : client.run(args, { ...env(), ETCDCTL_WRITE_OUT: 'table' })

      test('member list prints the table', async () => {
        const { stdout, ...result } = await runTable('member', 'list')
        const hasUnicodeBorders = client === etcdctl && isEtcdSince('3.7')
        const text = Buffer.from(stdout, 'latin1').toString()
        const table = hasUnicodeBorders ? withAsciiBorders(text) : text
        expect({ ...result, stdout: table }).toMatchObject(ok(memberTable))
        expect((await run('member', 'list')).stdout).toBe(
          `8e9e05c52164694d, started, default, ${peerUrl}, ${clientUrl}, false\n`,
        )
      })

      test('get returns a key after put, and nothing after del', async () => {
        expect(await run('put', 'mykey', 'myvalue')).toMatchObject(ok('OK\n'))
        expect(await run('get', 'mykey')).toMatchObject(ok('mykey\nmyvalue\n'))
        expect(await run('get', 'mykey', '--print-value-only')).toMatchObject(ok('myvalue\n'))
        expect(await run('del', 'mykey')).toMatchObject(ok('1\n'))
        expect(await run('get', 'mykey')).toMatchObject(ok(''))
      })

      test('binary values round-trip', async () => {
        const value = Buffer.from('a\0b\n\xff\xfe', 'latin1')
        const put = await client.run([...flags(), 'put', 'binary'], env(), value)
        expect(put).toMatchObject(ok('OK\n'))
        const { stdout } = await run('get', 'binary', '--write-out=json')
        const { kvs } = JSON.parse(stdout)
        expect(Buffer.from(kvs[0].value, 'base64').equals(value)).toBe(true)
      })

      test('a watch in another terminal shows three puts', async () => {
        const watch = start('watch', 'watched')
        await untilWatching(watch, () => run('put', 'watched', 'not yet'))
        for (const value of ['1', '2', '3']) await run('put', 'watched', value)
        await watch.waitForOutput(/PUT\nwatched\n3\n/)
        await watch.end()
        const output = watch.stdout().replace(/^(PUT\nwatched\nnot yet\n)+/, '')
        expect(output).toBe('PUT\nwatched\n1\nPUT\nwatched\n2\nPUT\nwatched\n3\n')
      })

      test('a lease is granted, listed, used, kept alive and revoked', async () => {
        const granted = await run('lease', 'grant', '60')
        const [line, id = ''] = /^lease ([0-9a-f]{16}) granted with TTL\(60s\)\n$/.exec(
          granted.stdout,
        ) ?? ['nothing like it']
        expect(granted.stdout).toBe(line)
        expect(await run('lease', 'list')).toMatchObject(ok(`found 1 leases\n${id}\n`))
        expect(await run('put', 'mykey', 'myvalue', `--lease=${id}`)).toMatchObject(ok('OK\n'))
        const keepAlive = start('lease', 'keep-alive', id)
        await keepAlive.waitForOutput(new RegExp(`^lease ${id} keepalived with TTL\\(60\\)\n`))
        await keepAlive.end()
        const left = await run('lease', 'timetolive', id, '--keys')
        const remaining = `remaining\\(\\d+s\\), attached keys\\(\\[mykey\\]\\)`
        expect(left.stdout).toMatch(
          new RegExp(`^lease ${id} granted with TTL\\(60s\\), ${remaining}\n$`),
        )
        expect(await run('get', 'mykey')).toMatchObject(ok('mykey\nmyvalue\n'))
        expect(await run('lease', 'revoke', id)).toMatchObject(ok(`lease ${id} revoked\n`))
        expect(await run('get', 'mykey')).toMatchObject(ok(''))
        expect(await run('lease', 'list')).toMatchObject(ok('found 0 leases\n'))
        const again = await run('lease', 'revoke', id)
        expect(again.code).toBe(1)
        expect(again.lastError).toMatch(/etcdserver: requested lease not found/)
      })

      test('a snapshot is saved and can be read', async () => {
        const file = path.join(dir, `${how}.db`)
        const saved = await run('snapshot', 'save', file)
        expect(saved.code).toBe(0)
        // etcdctl before 3.6 does not print the server version, and servers before 3.6 do not
        // report it.
        const serverVersion = serve === bundled ? '3.7.0' : installedClusterVersion
        const version = isNew || isEtcdSince('3.6') ? `Server version ${serverVersion}\n` : ''
        expect(saved.stdout).toBe(`Snapshot saved at ${file}\n${version}`)
        expect((await readFile(file)).length % 512).toBe(32)
      })

      test('an empty key and a future revision are rejected with the messages of etcd', async () => {
        const empty = await run('put', '', 'v')
        expect(empty.code).toBe(1)
        expect(empty.lastError).toMatch(/etcdserver: key is not provided/)
        const future = await run('get', 'mykey', '--rev=1000000')
        expect(future.code).toBe(1)
        expect(future.lastError).toMatch(/mvcc: required revision is a future revision/)
      })
    })
  })
}

/** Makes changes until the watch prints an event, because a watch prints nothing when it starts. */
async function untilWatching(watch: RunningCommand, change: () => Promise<unknown>): Promise<void> {
  let isWatching = false
  const first = watch.waitForOutput(/PUT/).then(() => {
    isWatching = true
  })
  // Await each change, so that none arrives after the test's next step.
  while (!isWatching) await change()
  await first
}

describeWithEtcd('the tutorial with users of a real etcd', () => {
  test('root puts and gets with a password from a flag or a variable', async () => {
    await using etcd = await startRealEtcd()
    await etcd.etcdctl(['user', 'add', 'root:PASSWORD'])
    await etcd.etcdctl(['user', 'grant-role', 'root', 'root']).catch(() => '')
    await etcd.etcdctl(['auth', 'enable'])
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoint }
    const user = '--user=root:PASSWORD'
    expect(await tsctl.run([user, 'put', '/message', 'Hello'], env)).toMatchObject(ok('OK\n'))
    expect(await tsctl.run([user, 'get', '/message'], env)).toMatchObject(ok('/message\nHello\n'))
    const withUser = { ...env, ETCDCTL_USER: 'root:PASSWORD' }
    expect(await tsctl.run(['get', '/message'], withUser)).toMatchObject(ok('/message\nHello\n'))
    for (const wrong of [[], ['--user=root:wrong']]) {
      const args = [...wrong, 'get', '/message']
      const [ours, theirs] = [await tsctl.run(args, env), await etcdctl.run(args, env)]
      expect(ours.code).toBe(theirs.code)
      expect(theirs.lastError).toContain(ours.lastError.replace(/^Error: /, ''))
    }
  })
})

describe('the real processes', () => {
  test('the built server and client behave as the tutorial describes', async () => {
    await using server = await startServerProcess([])
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const run = (...args: string[]) => runTsctl(args, { env })
    expect(await run('put', 'mykey', 'myvalue')).toEqual({ code: 0, stdout: 'OK\n', stderr: '' })
    expect((await run('get', 'mykey')).stdout).toBe('mykey\nmyvalue\n')
    expect((await run('member', 'list')).stdout).toBe(
      `8e9e05c52164694d, started, default, ${peerUrl}, http://${server.endpoint}, false\n`,
    )
    expect(await server.stop('SIGTERM')).toBe(0)
  })
})
