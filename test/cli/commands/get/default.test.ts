// Tests `get --default`, which replaces a missing key but no failure.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('prints the value if there is one, else the text, and fails if it cannot read', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const tsctl = createTsctl({ server })
  for (const line of ['put /a/json {"a":1}', "put /a/empty ''"]) await tsctl(line)
  for (const [args, result] of [
    ['/a/json', /^0 \| {"a":1}$/],
    ['/a/empty', /^0$/],
    ['/a --strict=all', /^0 \| grün$/],
    ['/none --default=', /^0$/],
    ['/a/json --columns value.b', /^0 \| grün$/],
    ['/a/empty --columns value.b', /^7 .*not JSON/],
    ['/a/ --strict', /^1 \| Error/],
    ['/a/ --prefix', /^128 .*--default/],
    ['/a --exit-code', /^128 /],
    ['/a --rev 99', /^1 \| Error/],
  ])
    expect(await tsctl.summary(`get --default grün ${args}`), args).toMatch(result)
  for (const line of ['user add root:pw', 'user add ann:pw', 'auth enable']) await tsctl(line)
  expect(await tsctl.summary('get /a --default x --user ann:pw')).toMatch(
    /^1 \| Error.*permission denied/,
  )
})
