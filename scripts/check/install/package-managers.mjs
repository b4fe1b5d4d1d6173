// This module installs tsctl with each package manager, by the commands of the install guide.
import fs from 'node:fs'
import { guideLine } from './guide.mjs'
import { projectWith } from './tools.mjs'
import { repository, tarball } from './workspace.mjs'

const localCommand = 'node_modules/.bin/tsctl'

/** Installs from the git URL into `project`, and returns it. */
export function installFromGit(project, line = /^npm install --allow-git/) {
  project.run(guideLine(line))
  project.checkCommand(localCommand)
  return project
}

export function installFromGitGlobally(project) {
  project.run(guideLine(/^npm install --global --allow-git/))
  checkGlobalCommand(project, /^sudo ln .*command -v/)
}

/** Checks the project's global tsctl, and the link to it that the guide's `linkLine` creates. */
function checkGlobalCommand(project, linkLine) {
  project.expectOutput('command -v tsctl', /\/\.global\//)
  project.checkCommand('tsctl')
  project.run(guideLine(linkLine).replace('sudo ', '').replace('/usr/local/bin/', './'))
  project.expectOutput('./etcdctl --help', /^\s*etcdctl /m)
}

function installTarball(project, manager, command = localCommand) {
  fs.copyFileSync(tarball(), project.path('tsctl-VERSION.tgz'))
  project.run(guideLine(new RegExp(`^${manager} \\w+ \\./tsctl-VERSION`)))
  project.checkCommand(command)
}

/** Builds a fresh clone, tests the publishing steps in it, and installs in each way. */
export function checkNpm(...tools) {
  const clone = projectWith(...tools)
  clone.run(`git clone --quiet ${repository().bare} checkout; cd checkout; npm ci; npm run build`)
  const tests = 'test/packaging/release/publish test/packaging/audit'
  clone.run(`cd checkout; npm test -- ${tests}`)
  // Many people have this setting, with which `npm pack` would not build.
  const withoutScripts = 'rm -r dist; export npm_config_ignore_scripts=true'
  clone.run(`cd checkout; ${withoutScripts}; ${guideLine(/npm pack --silent/)}`)
  checkGlobalCommand(clone, /^sudo ln .*command -v/)
  installTarball(projectWith(...tools), 'npm')
  installFromGit(projectWith(...tools))
  installFromGitGlobally(projectWith(...tools))
}

export function checkPnpm(tool) {
  installTarball(projectWith(tool), 'pnpm')
  const global = projectWith(tool)
  global.run(`pnpm add --global ${tarball()}`)
  checkGlobalCommand(global, /^sudo ln .*pnpm/)
  installFromGit(projectWith(tool), /^pnpm add --allow-build/)
}

export function checkYarn(tool) {
  const project = projectWith(tool)
  installTarball(project, 'yarn', tool === 'Yarn 1' ? localCommand : 'yarn tsctl')
  if (tool !== 'Yarn 1') project.run('test -f .pnp.cjs')
}

export function checkBun() {
  installTarball(projectWith('bun'), 'bun')
  installFromGit(projectWith('bun'), /^bun add --trust/)
}
