// This module collects the public interface of a version: its global flags, its commands with their
// arguments and flags, and the exports of each entry point. scripts/record/release.ts records it
// for each release, and every later version is compared with those recordings.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { Command } from 'commander'
import { registry } from '../../src/cli/commands/registry.js'
import type { DefinedCommand, DefinedGroup } from '../../src/cli/framework/command.js'
import { globalFlags } from '../../src/cli/framework/flags/global-flags.js'
import { checkout } from '../support/programs/program.js'

export interface Surface {
  readonly globals: readonly string[]
  readonly commands: Readonly<Record<string, CommandSyntax>>
  /** The exported names by package entry point, such as `./client`. */
  readonly entries: Readonly<Record<string, readonly string[]>>
}

export interface CommandSyntax {
  /** The positional arguments: `<file>` is required and `[prefix]` is optional. */
  readonly arguments: readonly string[]
  readonly flags: readonly string[]
}

/** Collects the public interface of this checkout. It needs the build. */
export async function currentSurface(): Promise<Surface> {
  return { globals: globals(), commands: await commands(), entries: entries() }
}

const globals = (): string[] =>
  globalFlags.map(({ name, short, placeholder, defaultText }) => {
    const letter = short === undefined ? '' : `-${short}, `
    return `${letter}--${name}${placeholder === undefined ? '' : ` <${placeholder}>`} = ${defaultText}`
  })

async function commands(): Promise<Record<string, CommandSyntax>> {
  const result: Record<string, CommandSyntax> = {}
  for (const { name, load } of registry) {
    const definition: DefinedCommand | DefinedGroup = await load()
    result[name] = syntaxOf(definition.declareArgs(new Command(name)))
    if (definition.kind !== 'group') continue
    for (const [subcommand, { command }] of Object.entries(definition.commands)) {
      result[`${name} ${subcommand}`] = syntaxOf(command.declareArgs(new Command(subcommand)))
    }
  }
  return result
}

const syntaxOf = ({ registeredArguments, options }: Command): CommandSyntax => ({
  arguments: registeredArguments.map((one) => {
    const name = `${one.name()}${one.variadic ? '...' : ''}`
    return one.required ? `<${name}>` : `[${name}]`
  }),
  flags: options.map(({ flags, defaultValue }) =>
    defaultValue === undefined ? flags : `${flags} = ${defaultValue}`,
  ),
})

function entries(): Record<string, string[]> {
  const { exports: entryPoints }: { exports: Record<string, string | { default: string }> } =
    JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8'))
  const result: Record<string, string[]> = {}
  for (const [name, entryPoint] of Object.entries(entryPoints)) {
    if (typeof entryPoint !== 'string')
      result[name] = exportedNames(path.join(checkout, entryPoint.default))
  }
  return result
}

/**
 * Returns the names that a bundle exports. A bundle lists them at its end (`export{a as
 * connect,...}`) and may also re-export another entry point (`export*from"./client.js"`).
 */
function exportedNames(file: string): string[] {
  const text = readFileSync(file, 'utf8')
  const [, list = ''] = [...text.matchAll(/export\s*\{([^}]*)\}/g)].at(-1) ?? []
  const reExports = [...text.matchAll(/export\s*\*\s*from\s*"(\.[^"]*)"/g)]
  return [
    ...list.split(',').map((one) => one.trim().split(' as ').at(-1) ?? ''),
    ...reExports.flatMap(([, specifier = '']) =>
      exportedNames(path.join(path.dirname(file), specifier)),
    ),
  ]
}
