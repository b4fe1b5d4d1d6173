// Runs every golden script in fixtures/raft. UPDATE_GOLDEN=1 rewrites their expected output.
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'vitest'
import { expectGolden } from '../../support/runner/golden.js'
import { runScript } from './datadriven.js'
import { ScriptCluster } from './script-cluster.js'

const folder = new URL('../../../fixtures/raft/', import.meta.url)

for (const name of readdirSync(folder).filter((file) => file.endsWith('.txt'))) {
  test(`script ${name}`, () => {
    const cluster = new ScriptCluster()
    const file = new URL(name, folder)
    const actual = runScript(readFileSync(file, 'utf8'), (command) => cluster.run(command))
    expectGolden(actual, file)
  })
}
