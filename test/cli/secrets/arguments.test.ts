// Tests that a secret in the wrong position of a command line, or in an unusual form, is not shown.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { titleWithoutSecrets } from '../../../src/cli/command-line/arguments/secret-arguments.js'
import { resolveSettings } from '../../../src/cli/command-line/flags/settings.js'
import { formatSuggestedCommand } from '../../../src/cli/runtime/suggested/suggested-command.js'
import { run } from '../../support/cli/run.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { isWindows } from '../../support/programs/other-systems.js'
import { mark } from './mark.js'

const url = `http://root:${mark}"@127.0.0.1:1`
const keyText = readFileSync(tlsFixture('client.key'), 'utf8')

test.each([
  [['history', 'a', '--since', url], '127.0.0.1:1'],
  [['rollback', 'a', '--changes', url], '127.0.0.1:1'],
  [['get', 'a', '--context', url], 'no context http://127.0.0.1:1'],
  [['ls', '--from', url.replace('://', ':/')], 'http:/127.0.0.1:1'],
  [['get', 'a', '--context', `--user=root:${mark}`], 'no context --user=***'],
  [['get', 'a', '-w', `--password=${mark}`], '--password=***'],
  [['get', 'a', `-user=root:${mark}`], 'in -user=***'],
  [['server', `--discovery-endpoints=${url}`], 'is not supported by this server'],
  [['copy', '/app', '--to', url.replace('http', 'grpc')], '"grpc://127.0.0.1:1"'],
  [['copy', '/app', '--to', 's3://bucket/a@14:05'], 'cannot be written'],
  [['get', 'a', '--debug', `--key=${btoa(keyText)}`], 'ETCDCTL_KEY=***'],
  [['copy', '/app', url], 'give a cluster with --to'],
])('command %# is refused without its secret', async (args, expected) => {
  const { code, shown } = await run(args)
  expect([code > 0, shown]).toEqual([true, expect.stringContaining(expected)])
  expect(shown).not.toContain(mark)
})

test.each([`--endpoints=${url}`, `--key=${keyText}`])(
  'the process list hides argument %#',
  (arg) => {
    expect(titleWithoutSecrets(['watch', 'a', arg])).toBe('tsctl (arguments hidden)')
  },
)

test('a private key that is given as text is in no setting and no suggested command', async () => {
  const env = { ETCDCTL_KEY: keyText }
  const { shown } = await run(['context', 'show', '--effective', '--debug'], { env })
  expect(shown).toContain('key: *** (ETCDCTL_KEY)')
  expect(shown).not.toContain('PRIVATE')
  const settings = resolveSettings({ parsed: { explicitFlags: new Set(), values: {} }, env })
  expect(formatSuggestedCommand(['ls'], { settings, env })).toBe(
    isWindows ? 'tsctl --endpoints "127.0.0.1:2379" ls' : 'tsctl --endpoints 127.0.0.1:2379 ls',
  )
})
