// This script tests the installation of this checkout, by the commands of the install guide. It
// needs a package registry, and installs only into a temporary folder.
//
//   npm run check:install                     runs `defaultChecks`, in a few minutes
//   npm run check:install -- --runtimes       also runs `runtimeChecks`, and downloads about 500 MB
//   npm run check:install -- 'npm 12' jest    runs the named checks
import '../../test/support/s3/aws-isolation.mjs'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { checkBinary, checkJobContainer } from './binary.mjs'
import { checkContainerFiles } from './install/container-files.mjs'
import * as declarations from './install/declarations.mjs'
import * as executablePackage from './install/executable-package.mjs'
import { checkJest } from './install/jest.mjs'
import * as managers from './install/package-managers.mjs'
import { checkRuntime } from './install/runtimes.mjs'
import { toolFile } from './install/tools.mjs'
import { lazy, Project, removeWorkspace, repository } from './install/workspace.mjs'

const installed = lazy(() => managers.installFromGit(new Project()))

const defaultChecks = {
  'git URL': installed,
  'git URL, global': () => managers.installFromGitGlobally(new Project()),
  publint: () => declarations.checkWithPublint(installed()),
  'moduleResolution node10': () => declarations.checkNode10Resolution(installed()),
  jest: () => checkJest(installed()),
  'container files': checkContainerFiles,
  executable: checkBinary,
}

const runtimeChecks = {
  'job container': () => checkJobContainer(toolFile('Node 24')),
  'oldest TypeScript': declarations.checkOldestTypeScript,
  arethetypeswrong: declarations.checkWithAreTheTypesWrong,
  'Node 22': () => checkRuntime('Node 22', 'node'),
  'Node 24': () => checkRuntime('Node 24', 'node'),
  'bun runtime': () => checkRuntime('bun', 'bun'),
  deno: () => checkRuntime('deno', 'deno run --allow-all'),
  'Yarn 1': () => managers.checkYarn('Yarn 1'),
  'Yarn 4': () => managers.checkYarn('Yarn 4'),
  bun: managers.checkBun,
  'pnpm 10': () => managers.checkPnpm('pnpm 10'),
  'pnpm 12': () => managers.checkPnpm('pnpm 12'),
  'npm 10': () => managers.checkNpm('npm 10', 'Node 22'),
  'npm 11': () => managers.checkNpm('npm 11', 'Node 24'),
  'npm 12': () => managers.checkNpm('npm 12', 'Node 24'),
  'Yarn 1, executable': () => executablePackage.checkYarn('Yarn 1'),
  'Yarn 4, executable': () => executablePackage.checkYarn('Yarn 4'),
  'bun, executable': executablePackage.checkBun,
  'pnpm 10, executable': () => executablePackage.checkPnpm('pnpm 10'),
  'pnpm 12, executable': () => executablePackage.checkPnpm('pnpm 12'),
  'npm 10, executable': () => executablePackage.checkNpm('npm 10', 'Node 22'),
  'npm 11, executable': () => executablePackage.checkNpm('npm 11', 'Node 24'),
  'npm 12, executable': () => executablePackage.checkNpm('npm 12', 'Node 24'),
}

const checks = { ...defaultChecks, ...runtimeChecks }

function selectChecks() {
  const options = { runtimes: { type: 'boolean' } }
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  if (!positionals.every((name) => Object.hasOwn(checks, name))) {
    throw new Error(`the checks are: ${Object.keys(checks).join('; ')}`)
  }
  if (positionals.length > 0) return positionals
  return Object.keys(values.runtimes ? checks : defaultChecks)
}

/** Runs one check in another process, and resolves when that has ended. */
async function runInBackground(name) {
  const child = spawn(process.execPath, [import.meta.filename, name], { stdio: 'inherit' })
  const [code] = await once(child, 'exit')
  if (code !== 0) process.exitCode = 1
}

function run(name) {
  try {
    checks[name]()
    console.log(`ok: ${name}`)
  } catch (error) {
    console.log(`failed: ${name}: ${error.message}`)
    process.exitCode = 1
  }
}

/** Builds and installs each use about one core, so the executable is checked beside the rest. */
async function runDefaultChecks() {
  // The other checks use only this copy, so the build may change the checkout meanwhile.
  repository()
  const executable = runInBackground('executable')
  for (const name of Object.keys(defaultChecks)) if (name !== 'executable') run(name)
  await executable
}

try {
  if (process.argv.length === 2) await runDefaultChecks()
  else for (const name of selectChecks()) run(name)
} finally {
  removeWorkspace()
}
