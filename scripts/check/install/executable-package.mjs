// This module installs the package with the executable by each package manager, and runs a job with
// its command. The dry run of a release tests it with this machine's npm.
import fs from 'node:fs'
import path from 'node:path'
import { manifest } from '../../../packaging/options.mjs'
import { guideLine } from './guide.mjs'
import { projectWith } from './tools.mjs'
import { lazy, Project, repository } from './workspace.mjs'

const fileName = 'tsctl-linux-x64-VERSION.tgz'
const jobFile = path.join(import.meta.dirname, 'job.sh')

/** The tarball that the guide's command builds in a fresh clone, with scripts disabled. */
const tarball = lazy(() => {
  const clone = new Project()
  clone.run(`git clone --quiet ${repository().bare} checkout`)
  clone.run(`cd checkout; export npm_config_ignore_scripts=true; ${guideLine(/pack:binary/)}`)
  return clone.path(`checkout/${fileName.replace('VERSION', manifest.version)}`)
})

const globalCommand = '$(command -v tsctl)'
const localCommand = '$PWD/node_modules/.bin/tsctl'
const allChecks = 'keys link signal'

/**
 * @param {string[]} tools
 * @param {{ install: string, command: string, checks?: string }} options `checks` has the names of
 *   functions in job.sh
 */
function installAndRunJob(tools, { install, command, checks = allChecks }) {
  const project = projectWith(...tools)
  fs.copyFileSync(tarball(), project.path(fileName))
  project.run(install)
  // The pattern excludes a tsctl that is installed on this machine.
  project.expectOutput(`echo "${command}"`, new RegExp(path.basename(project.folder)))
  project.run(`"${command}" run -- sh "${jobFile}" "${command}" ${checks}`)
  // Each project has several copies of the executable.
  fs.rmSync(project.folder, { recursive: true })
}

/** @param {string[]} tools */
export function checkNpm(...tools) {
  const install = `export npm_config_offline=true; ${guideLine(/ \.\/tsctl-linux-x64-/)}`
  installAndRunJob(tools, { install, command: globalCommand })
  installAndRunJob(tools, { install: `npm install ./${fileName}`, command: localCommand })
}

/**
 * pnpm's command is a shell script, which a link cannot name. That of pnpm 10 also keeps signals
 * from tsctl.
 * @param {string} tool
 */
export function checkPnpm(tool) {
  const checks = tool === 'pnpm 10' ? 'keys' : 'keys signal'
  const install = `pnpm add --global "$PWD/${fileName}"`
  installAndRunJob([tool], { install, command: globalCommand, checks })
  installAndRunJob([tool], { install: `pnpm add ./${fileName}`, command: localCommand, checks })
}

/** @param {string} tool */
export function checkYarn(tool) {
  const command = tool === 'Yarn 1' ? localCommand : '$(yarn bin tsctl)'
  const install = `yarn add ./${fileName}; yarn tsctl version`
  installAndRunJob([tool], { install, command })
}

export function checkBun() {
  const install = `bun add --global "$PWD/${fileName}"`
  installAndRunJob(['bun'], { install, command: globalCommand })
  installAndRunJob(['bun'], { install: `bun add ./${fileName}`, command: localCommand })
}
