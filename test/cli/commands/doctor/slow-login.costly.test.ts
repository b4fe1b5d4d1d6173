// Tests what `doctor` and other commands say if a member responds, but a login does not finish.
import { expect, test } from 'vitest'
import { connect } from '../../../../src/connection/connect.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { explanationPattern } from '../../../connection/diagnosis/explanation-patterns.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startFakeServer, status } from '../../../support/servers/fake-server.js'

ignoreStalls()

/** `doctor` subtracts the round trips from a login, and on a busy machine they would be long. */
const connection: RunOptions['connection'] = async (options, deps) =>
  Object.defineProperty(await connect(options, deps), 'roundTripMs', { value: 0 })

async function doctorProblems(flags: readonly string[], clock = systemClock) {
  const { stdout } = await run(['doctor', '-w', 'json', ...flags], { connection, clock })
  const rows: { step: string; problem?: string }[] = JSON.parse(`${stdout}`)
  return Object.fromEntries(rows.map(({ step, problem }) => [step, problem ?? 'ok']))
}

test('a slow login is named with the flag that allows more time, and doctor continues', async () => {
  await using server = await startServer({ auth: { rootPassword: 'pw' } })
  server.faults.latency('Auth/Authenticate', '300ms')
  const flags = [`--endpoints=${server.endpoint}`, '--user=root:pw', '--timeout=30s']
  const { stderr } = await run(['get', 'k', ...flags.slice(0, 2), '--dial-timeout=250ms'], {
    connection: 'real',
  })
  expect(stderr.split('\n')[0]).toMatch(explanationPattern('loginTimeout'))
  expect(await doctorProblems([...flags, '--dial-timeout=250ms'])).toMatchObject({
    tcp: 'ok',
    login: 'loginTimeout',
    alarms: 'ok',
  })
  const fastClock: Clock = { ...systemClock, now: () => systemClock.now() * 4 }
  expect(await doctorProblems(flags, fastClock)).toMatchObject({ login: 'slowLogin' })
})

test('a login that waits for a leader is not called slow', async () => {
  await using server = await startFakeServer({
    unary: {
      'Auth/Authenticate': () => new Promise(() => {}),
      'Maintenance/Status': (_, { metadata }) => {
        throw metadata.hasleader === 'true'
          ? status('unavailable', new EtcdError('noLeader').message)
          : status('invalidArgument', new EtcdError('userEmpty').message)
      },
    },
  })
  const flags = [`--endpoints=${server.endpoint}`, '--user=root:pw']
  expect(await doctorProblems(flags)).toMatchObject({ tcp: 'ok', leader: 'noLeader' })
})
