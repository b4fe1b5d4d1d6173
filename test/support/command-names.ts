// This module lists the commands, for tests that must have a case for each.
import { expect } from 'vitest'
import type { Origin } from '../../src/cli/command-line/origin.js'
import { registry } from '../../src/cli/commands/registry.js'

interface ListedCommand {
  /** The name with its group, such as `get` or `member add`. */
  readonly name: string
  readonly origin: Origin | undefined
}

export async function listCommands(): Promise<ListedCommand[]> {
  const commands: ListedCommand[] = []
  for (const { name, load } of registry) {
    const node = await load()
    if (node.kind === 'command') commands.push({ name, origin: node.origin })
    else {
      for (const [child, { command }] of Object.entries(node.commands))
        commands.push({ name: `${name} ${child}`, origin: command.origin })
    }
  }
  return commands
}

export const listCommandNames = async (): Promise<string[]> =>
  (await listCommands()).map(({ name }) => name)

/** Returns the names of the commands that etcdctl lacks. */
export const listOwnCommandNames = async (): Promise<string[]> =>
  (await listCommands()).filter(({ origin }) => origin === undefined).map(({ name }) => name)

export const commandsWithoutCluster: readonly string[] = [
  ...['version', 'options', 'help', 'completion'],
  // These start a server of their own.
  ...['server', 'run'],
  ...['snapshot hashkv', 'snapshot restore', 'snapshot status', 'snapshot verify'],
  ...['backup prune', 'backup status'],
  ...['import', 'list', 'remove', 'set', 'show', 'use'].map((name) => `context ${name}`),
]

/** Expects each of `names` to begin one of `lines`. `remedy` says where to add a missing line. */
export function expectLineForEach(
  names: readonly string[],
  { lines, remedy }: { lines: readonly string[]; remedy: string },
): void {
  const missing = names.filter((name) => !lines.some((line) => `${line} `.startsWith(`${name} `)))
  expect(missing, `${missing.join(', ')}: ${remedy}`).toEqual([])
}
