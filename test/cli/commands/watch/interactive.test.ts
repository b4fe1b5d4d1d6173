// These tests pass every flag of `watch` to `watch -i`. On an input line, a flag must change the
// request or be refused. On the command line, a flag without effect must be refused.
import { expect, test } from 'vitest'
import type { Flag } from '../../../../src/cli/command-line/arguments/parse.js'
import type { ProgramName } from '../../../../src/cli/command-line/arguments/program.js'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'
import { watchCommand } from '../../../../src/cli/commands/watch.js'
import type { WatchCreate } from '../../../../src/connection/connect.js'
import { run } from '../../../support/cli/run.js'

async function runSession(args: readonly string[], line: string, program: ProgramName = 'tsctl') {
  const requests: WatchCreate[] = []
  async function* watch(request: WatchCreate): AsyncGenerator<never> {
    requests.push(request)
    yield* []
  }
  const options = { program, connection: () => ({ watch }), stdin: `${line}\n` }
  const { code, stderr } = await run(['watch', '-i', ...args], options)
  return { code, requests, stderr: stderr.replace(/Error: .* EOF\n$/, '') }
}

const flags = collectFlags(watchCommand.declareArgs).filter(
  ({ name }) => !['where', 'literal', 'allow-unjudged'].includes(name),
)

/** The flags that etcdctl 3.7 has, apart from --interactive. */
const etcdctlFlags = ['prefix', 'rev', 'prev-kv', 'progress-notify']

const values: Record<string, string> = { only: 'put', timeout: '7s', for: '7s' }

const toArg = ({ name, isBoolean }: Flag): string =>
  `--${name}${isBoolean ? '' : `=${values[name] ?? 7}`}`

test.each(flags)('--$name on an input line', async (flag) => {
  const { name } = flag
  const without = await runSession([], 'watch a')
  const result = await runSession([], `watch a ${toArg(flag)}`)
  if (name === 'interactive') {
    expect(result).toEqual({
      ...without,
      stderr: '--interactive is ignored: watch is already interactive\n',
    })
  } else if (name === 'range') {
    expect((await runSession([], 'watch /a b')).requests).toEqual([])
    expect((await runSession([], 'watch /a b --range')).requests).toHaveLength(1)
  } else if (etcdctlFlags.includes(name)) {
    expect(result).toMatchObject({ code: without.code, stderr: '' })
    expect(result.requests).not.toEqual(without.requests)
  } else {
    expect(result).toEqual({ code: 128, requests: [], stderr: `Error: unknown flag: --${name}\n` })
  }
})

/** The output format reads --decode, so it applies to all watches of a session. */
const sessionFlags = ['interactive', 'decode']

test('the flags that modify --decode apply to a session too', async () => {
  const result = await runSession(['--decode', '--show-managed-fields'], 'watch a')
  expect([result.code, result.stderr]).toEqual([3, ''])
})

test.each(flags)('--$name on the command line', async (flag) => {
  const { name } = flag
  const { code, stderr } = await runSession([toArg(flag)], 'watch a')
  const problem = flag.option.neededFlag ? 'needs --decode' : 'has no effect with --interactive'
  const refusal = expect.stringContaining(`--${name} ${problem}`)
  expect([code, stderr]).toEqual(sessionFlags.includes(name) ? [3, ''] : [128, refusal])
  if (!etcdctlFlags.includes(name)) return
  expect(await runSession([toArg(flag)], 'watch a', 'etcdctl')).toEqual(
    await runSession([], 'watch a'),
  )
})
