// This module reads the code blocks of the Kubernetes guide, and runs them and the commands that
// an export prints.
//
// Only paths, ports, moments and the variables of the restore are replaced in those commands.
import assert from 'node:assert'
import { readCodeBlocks } from '../code-blocks.js'
import type { ControlPlane } from './control-plane.js'

export const codeBlocks = (heading: string, language: 'sh' | 'yaml'): string[] =>
  readCodeBlocks('docs/guides/kubernetes.md', heading, language)

/** Runs commands of the manual, and shows them with their output. */
export async function follow(
  node: ControlPlane,
  commands: string | undefined,
  { mayFail = false } = {},
): Promise<string> {
  assert(commands !== undefined, 'the manual lacks a block that the drill expects')
  console.log(commands.trimEnd().replace(/^/gm, '  $ '))
  return show(node, `${node.relocate(commands).trimEnd()}${mayFail ? ' || true' : ''}`)
}

/** Runs the commands in an export's `notes` that match `pattern`, exactly as they were printed. */
export async function followNotes(node: ControlPlane, notes: string, pattern: RegExp) {
  const commands = notes.match(/^ {2}(tsctl|kubectl) .*/gm)?.filter((line) => pattern.test(line))
  assert(commands?.length, `the export printed no command that matches ${pattern}`)
  for (const command of commands) {
    console.log(`  $ ${command.trim()}`)
    await show(node, command)
  }
}

async function show(node: ControlPlane, commands: string): Promise<string> {
  const { stdout, stderr } = await node.shell(commands)
  console.log(`${stderr}${stdout}`.trimEnd().replace(/^/gm, '    '))
  return stderr
}
