// What member add and member remove say about the majority on a terminal, and that nobody else is
// told or asked anything.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import {
  type MembershipChange,
  quorumImpactOf,
} from '../../../../src/cli/commands/member/quorum-impact.js'
import { main } from '../../../../src/cli/main.js'
import type { MemberView } from '../../../../src/connection/diagnosis/cluster-view.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { systemFiles } from '../../../../src/platform/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { type Member, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { startEmbedded } from '../../../support/embedded.js'
import { freePorts } from '../../../support/free-ports.js'
import { run } from '../../framework/run.js'

/** Members 1, 2 and so on: `h` healthy, `d` dead, `l` a healthy learner. */
const cluster = (letters: string): MemberView[] =>
  [...letters].map((letter, at) => {
    const ID = String(at + 1)
    const member: Member = {
      ID,
      name: `m${ID}`,
      peerURLs: [],
      clientURLs: [],
      isLearner: letter === 'l',
    }
    const status = StatusResponse.fromPartial({ leader: '1' })
    const answer = letter === 'd' ? undefined : { status, roundTripMs: 1, endpoint: '' }
    return { member, result: answer, problem: undefined, isResponding: answer !== undefined }
  })

const add: MembershipChange = { add: 'new', isLearner: false }

test.each<[string, MembershipChange, string, boolean]>([
  [
    'h',
    add,
    'With 2 voting members the quorum is 2, and 1 is healthy: the cluster cannot accept writes until',
    true,
  ],
  ['h', { add: 'new', isLearner: true }, 'A learner has no vote', false],
  [
    'hh',
    add,
    'With 3 voting members the quorum is 2, and 2 are healthy: tolerates no failure until',
    false,
  ],
  ['hhh', add, 'and 3 are healthy: tolerates no failure until new has started', false],
  ['hhd', add, 'quorum is 3, and 2 are healthy: the cluster cannot accept writes', true],
  ['hhd', { removeId: '3' }, 'and 2 are healthy: tolerates no failure', false],
  ['hhd', { removeId: '2' }, 'and 1 is healthy: the cluster cannot accept writes', true],
  ['hhl', { removeId: '3' }, 'It has no vote', false],
])('%s and %j', (letters, change, text, isLost) => {
  const effect = quorumImpactOf(change, cluster(letters))
  expect(effect.text).toContain(text)
  expect(effect.losesQuorum).toBe(isLost)
})

test('a person is asked, and a no changes nothing; a script and etcdctl are not', async () => {
  await using server = await startEmbedded({ config: { listenPeerUrls: ['http://127.0.0.1:0'] } })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_COMMAND_TIMEOUT: '60s' }
  const typed = async (words: string[], answer: string, program: 'tsctl' | 'etcdctl' = 'tsctl') => {
    const terminal = () => Object.assign(new PassThrough(), { isTTY: true })
    const [stdin, stdout, stderr] = [terminal(), terminal(), terminal()]
    stdin.write(answer)
    const code = await main(words, {
      stdin,
      stdout,
      stderr,
      program,
      env,
      files: systemFiles,
      random: systemRandom,
      clock: systemClock,
      onInterrupt: () => () => undefined,
      stayAwake: () => () => undefined,
    })
    return { code, asked: `${stderr.read() ?? ''}` }
  }
  const [port, another] = await freePorts(2)
  const words = ['member', 'add', 'b', `--peer-urls=http://127.0.0.1:${port}`]
  const refused = await typed(words, 'n\n')
  expect(refused.code).toBe(7)
  expect(refused.asked).toMatch(
    /quorum is 2, and 1 is healthy[\s\S]*\[y\/N\] Error: nothing changed/,
  )
  expect((await run(['member', 'list'], { env, connection: 'real' })).stdout.toString()).toMatch(
    /^[^\n]*\n$/,
  )
  const learner = [...words, '--learner']
  expect(await typed(learner, '', 'etcdctl')).toEqual({ code: 0, asked: '' })
  const { stdout } = await run(['member', 'list', '-w', 'jsonl'], { env, connection: 'real' })
  const added = `${stdout}`
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const { id } = added.find(({ isLearner }) => isLearner)
  const removed = await typed(['member', 'remove', id], '')
  expect(removed).toEqual({
    code: 0,
    asked: 'This member does not vote, so the quorum is unchanged\n',
  })
  const sure = ['member', 'add', 'c', `--peer-urls=http://127.0.0.1:${another}`, '--yes']
  expect(await typed(sure, '')).toEqual({ code: 0, asked: '' })
})
