// What shells are answered while a person types: quickly or nothing, and without a question.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { completeKey } from '../../../../src/cli/commands/completion/candidates.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { withContexts } from '../../framework/contexts/with-contexts.js'
import { run } from '../../framework/run.js'

let server: Embedded
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await run(['put', '/app/mode', '1'], { env: env(), connection: 'real' })
})
afterAll(() => server[Symbol.asyncDispose]())

const env = () => ({ ETCDCTL_ENDPOINTS: server.endpoint, TSCTL_COMPLETION: '60s' })

test('keys of the cluster that the line names', async () => {
  const words = ['completion', 'offers', '--', 'get', '--endpoints', server.endpoint, '/ap']
  expect(`${(await run(words, { env: { TSCTL_COMPLETION: '60s' } })).stdout}`).toBe('/app/\n')
})

test('off, a line that makes no sense, and a cluster that is not there give nothing', async () => {
  const asked = async (words: string[], more = {}) => {
    const got = await run(['completion', 'offers', '--', ...words], { env: { ...env(), ...more } })
    return [got.code, `${got.stdout}`, got.stderr]
  }
  expect(await asked(['get', ''], { TSCTL_COMPLETION: 'off' })).toEqual([0, '', ''])
  expect(await asked(['get', '--nonsense', ''])).toEqual([0, '', ''])
  const nobody = { ETCDCTL_ENDPOINTS: '127.0.0.1:1', TSCTL_COMPLETION: '50ms' }
  expect(await asked(['get', ''], nobody)).toEqual([0, '', ''])
})

test('nobody is asked for a password, and no command for one runs', async () => {
  using contexts = await withContexts(
    `contexts: { a: { endpoints: ['${server.endpoint}'], user: ann, passwordCommand: exit 3 } }\n`,
  )
  const words = ['completion', 'offers', '--', 'get', '--context', 'a', '/ap']
  const got = await contexts.run(words, { env: { TSCTL_COMPLETION: '60s' } })
  expect([`${got.stdout}`, got.stderr]).toEqual(['/app/\n', ''])
})

test('a level is jumped over, however many keys are below it', async () => {
  const keys = Array.from({ length: 5000 }, (_, i) => `/a/${String(i).padStart(4, '0')}`)
  const all = [...keys, '/a0', '/b/1', '/c'].map((key) => Buffer.from(key))
  const names = await completeKey(Buffer.from('/'), firstOf(all))
  expect(names.map(String)).toEqual(['/a/', '/a0', '/b/', '/c'])
  expect(questionCount).toBeLessThan(4)
})

test('many levels with many keys each take a few questions', async () => {
  const all = Array.from({ length: 50 }, (_, at) => at).flatMap((level) =>
    Array.from({ length: 200 }, (_, at) => Buffer.from(`/reg/${level}/item-${1000 + at}`)),
  )
  const names = await completeKey(Buffer.from('/reg/'), firstOf(all.sort(Buffer.compare)))
  expect(names.map(String).sort()).toEqual(
    Array.from({ length: 50 }, (_, level) => `/reg/${level}/`).sort(),
  )
  expect(questionCount).toBeLessThan(10)
})

let questionCount = 0

/** A cluster with these keys. */
function firstOf(all: readonly Buffer[]): Parameters<typeof completeKey>[1] {
  questionCount = 0
  return async (ranges, max) => {
    questionCount++
    return ranges.map(({ key, range_end: end }) => {
      const found = all.filter((one) => one.compare(key) >= 0 && one.compare(end) < 0)
      return { keys: found.slice(0, max), hasMore: found.length > max }
    })
  }
}
