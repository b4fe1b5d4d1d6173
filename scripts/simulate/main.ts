// This script runs a simulation or a drill by its name, which is `cluster` by default. The first
// comment of NAME.ts in this folder describes the flags.
//
//     npm run sim -- [NAME] [FLAG...]
import '../../test/support/s3/aws-isolation.mjs'
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'

const names = readdirSync(import.meta.dirname)
  .filter((file) => file.endsWith('.ts') && file !== 'main.ts')
  .map((file) => path.basename(file, '.ts'))

const args = process.argv.slice(2)
const hasName = args[0]?.startsWith('-') === false
const [name, ...flags] = hasName ? args : ['cluster', ...args]

if (name !== undefined && names.includes(name)) {
  const script = path.join(import.meta.dirname, `${name}.ts`)
  // The script parses `process.argv`, and a drill runs it again in a mount namespace.
  process.argv = [process.execPath, script, ...flags]
  await import(pathToFileURL(script).href)
} else {
  console.error(`Error: unknown simulation ${name}; choose from: ${names.join(', ')}`)
  process.exitCode = 1
}
