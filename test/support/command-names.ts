// This module lists the commands, for tests that must have a case for each.
import { registry } from '../../src/cli/commands/registry.js'

/** Returns names such as `get` and `member add`. */
export async function listCommandNames(): Promise<string[]> {
  const names: string[] = []
  for (const { name, load } of registry) {
    const node = await load()
    if (node.kind === 'command') names.push(name)
    else names.push(...Object.keys(node.commands).map((subcommand) => `${name} ${subcommand}`))
  }
  return names
}
