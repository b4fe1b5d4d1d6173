// Tests that the advice for --recursive and its relatives selects a directory, and no sibling.
import { expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const suggestionFor = async (argv: readonly string[]): Promise<string | undefined> =>
  /Did you mean this\?\n\t(.*)/.exec((await run(argv)).stderr)?.[1]?.replaceAll("'", '')

test.each([
  ['del /db --recursive', '/db/ --prefix'],
  ['del -r /db --prev-kv', '/db/ --prefix'],
  ['del --recursive=true /db', '/db/ --prefix'],
  ['del /db --all', '/db/ --prefix'],
  ['role grant-permission app read /db -R', '/db/ --prefix'],
  ['del -rf /db', 'KEY/ --prefix'],
  ['del /db/* -r', 'KEY/ --prefix'],
  ['del /a /b -r', 'KEY/ --prefix'],
  ['del --all', 'KEY/ --prefix'],
  ['find /db --delete', 'del PREFIX/ --prefix --name GLOB'],
  ['del /db/ --recursive', '--prefix'],
  ['del /db --prefx', '--prefix'],
  ['get /db --recursive', '--prefix'],
])('%s suggests %s', async (line, suggestion) => {
  expect(await suggestionFor(line.split(' '))).toBe(suggestion)
})

test('an empty key gets no advice that would delete every key', async () => {
  const { stderr } = await run(['del', '', '--recursive'])
  expect(stderr).toContain('is a shell variable unset?')
  expect(stderr).not.toContain('--prefix')
})

test('following the advice keeps the sibling', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server })
  for (const name of ['pg', 'pg2']) await tsctl(`put /service/${name}/config 1`)
  await tsctl(`del ${await suggestionFor(['del', '/service/pg', '--recursive'])}`)
  expect((await tsctl('find /service')).stdout).toBe('/service/pg2/config\n')
})
