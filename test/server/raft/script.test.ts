// Runs every golden script in fixtures/raft. UPDATE_GOLDEN=1 rewrites their expected output.
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { runScript } from './datadriven.js'
import { ScriptCluster } from './script-cluster.js'

const folder = new URL('../../../fixtures/raft/', import.meta.url)

for (const name of readdirSync(folder).filter((file) => file.endsWith('.txt'))) {
  test(`script ${name}`, () => {
    const cluster = new ScriptCluster()
    const path = fileURLToPath(new URL(name, folder))
    for (const { command, printed } of runScript(path, (each) => cluster.run(each))) {
      expect(printed, `${name}:${command.line}`).toBe(command.expected)
    }
  })
}
