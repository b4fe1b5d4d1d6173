// Tests tsctl behind etcd's grpc-proxy. Read commands must print the same as against the cluster
// itself, and features that the proxy lacks must not be reported as failures.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bugsOfVersion } from '../../src/connection/watch/server-bugs.js'
import { run } from '../cli/framework/run.js'
import { installedVersion } from '../support/etcd-version.js'
import {
  describeWithEtcd,
  type RealEtcd,
  startGrpcProxy,
  startRealEtcd,
} from '../support/real-etcd.js'
import { skipWhen } from '../support/skipping.js'
import { ignoreStalls } from '../support/stalls.js'

ignoreStalls()

describeWithEtcd('behind etcd grpc-proxy', () => {
  let etcd: RealEtcd
  let proxy: Awaited<ReturnType<typeof startGrpcProxy>>
  beforeAll(async () => {
    etcd = await startRealEtcd()
    for (const [key, value] of Object.entries({ '/a/x': '1', '/a/y': '2', last: 'z' })) {
      await etcd.etcdctl(['put', key, value])
    }
    proxy = await startGrpcProxy(etcd.endpoint)
  })
  afterAll(async () => {
    await proxy?.[Symbol.asyncDispose]()
    await etcd?.[Symbol.asyncDispose]()
  })

  const tsctl = async (line: string, endpoint = proxy.endpoint) => {
    const args = [...line.split(' '), `--endpoints=${endpoint}`]
    const { code, stdout, stderr } = await run(args, { connection: 'real' })
    return { code, stdout: `${stdout}`.replaceAll(endpoint, 'HERE'), stderr }
  }

  async function expectSameAsDirect(line: string): Promise<void> {
    const direct = await tsctl(line, etcd.endpoint)
    expect(direct, line).toMatchObject({ code: 0, stderr: '' })
    expect(await tsctl(line), line).toEqual(direct)
  }

  test('read commands print the same as against etcd directly', async () => {
    for (const line of [
      ...['get /a --prefix', 'get /a/x --rev 2 -w json', 'ls', 'ls /a/', 'find --value 2', 'du'],
      ...['export /a', 'diff /a --from 2', 'wait last'],
    ])
      await expectSameAsDirect(line)
  })

  // On these releases, `pastEvents` finds the end of a history with progress requests.
  const knownFault = skipWhen(
    !bugsOfVersion(installedVersion).withholdsProgress,
    'KNOWN FAULT: since etcd 3.4.31 and 3.5.13, `history` times out behind grpc-proxy',
  )
  test('history prints the same as against etcd directly', knownFault, () =>
    expectSameAsDirect('history /a/'),
  )

  test('doctor and status report healthy although the proxy does not list members', async () => {
    const { code, stdout } = await tsctl('doctor')
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(/^ok +quorum .*grpc-proxy hides the members.*$/m),
    ])
    const status = await tsctl('status')
    expect(status).toMatchObject({ code: 0, stderr: '' })
    expect(status.stdout).toMatch(/ - +healthy .*\n1 of 1 endpoints healthy .*\n$/)
  })
})
