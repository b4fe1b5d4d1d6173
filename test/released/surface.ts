// surface.ts: what a version offers to scripts and programs: its global flags, its commands with
// their arguments and flags, and what each entry of the package exports. It is recorded with each
// release (scripts/record-release.ts), and every later version is held against the records.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { Command } from 'commander'
import { table } from '../../src/cli/commands/table.js'
import type { DefinedCommand, DefinedGroup } from '../../src/cli/framework/command.js'
import { globalFlags } from '../../src/cli/framework/global-flags.js'

export interface Surface {
  readonly globals: readonly string[]
  readonly commands: Readonly<Record<string, Words>>
  /** By entry of the package, `./client` for example. */
  readonly entries: Readonly<Record<string, readonly string[]>>
}

export interface Words {
  /** `<file>` must be given, `[prefix]` may be. */
  readonly arguments: readonly string[]
  readonly flags: readonly string[]
}

const root = path.join(import.meta.dirname, '../..')

/** Needs a build. */
export async function currentSurface(): Promise<Surface> {
  return { globals: globals(), commands: await commands(), entries: entries() }
}

const globals = (): string[] =>
  globalFlags.map(({ name, short, placeholder, defaultText }) => {
    const letter = short === undefined ? '' : `-${short}, `
    return `${letter}--${name}${placeholder === undefined ? '' : ` <${placeholder}>`} = ${defaultText}`
  })

async function commands(): Promise<Record<string, Words>> {
  const found: Record<string, Words> = {}
  for (const { name, load } of table) {
    const defined: DefinedCommand | DefinedGroup = await load()
    found[name] = wordsOf(defined.declareArgs(new Command(name)))
    if (defined.kind !== 'group') continue
    for (const [below, { command }] of Object.entries(defined.commands)) {
      found[`${name} ${below}`] = wordsOf(command.declareArgs(new Command(below)))
    }
  }
  return found
}

const wordsOf = ({ registeredArguments, options }: Command): Words => ({
  arguments: registeredArguments.map((one) => {
    const name = `${one.name()}${one.variadic ? '...' : ''}`
    return one.required ? `<${name}>` : `[${name}]`
  }),
  flags: options.map(({ flags, defaultValue }) =>
    defaultValue === undefined ? flags : `${flags} = ${defaultValue}`,
  ),
})

function entries(): Record<string, string[]> {
  const { exports: doors }: { exports: Record<string, string | { default: string }> } = JSON.parse(
    readFileSync(path.join(root, 'package.json'), 'utf8'),
  )
  const found: Record<string, string[]> = {}
  for (const [name, door] of Object.entries(doors)) {
    if (typeof door !== 'string') found[name] = exported(path.join(root, door.default))
  }
  return found
}

/**
 * A bundle names what it exports at its end: `export{a as connect,...}`. All that another door has
 * may be among it: `export*from"./client.js"`.
 */
function exported(file: string): string[] {
  const text = readFileSync(file, 'utf8')
  const [, list = ''] = [...text.matchAll(/export\s*\{([^}]*)\}/g)].at(-1) ?? []
  const doors = [...text.matchAll(/export\s*\*\s*from\s*"(\.[^"]*)"/g)]
  return [
    ...list.split(',').map((one) => one.trim().split(' as ').at(-1) ?? ''),
    ...doors.flatMap(([, door = '']) => exported(path.join(path.dirname(file), door))),
  ]
}
