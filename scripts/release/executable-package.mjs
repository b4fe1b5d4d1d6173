// This module builds and tests the npm package whose command is the executable for linux-x64. The
// package has no launcher, because starting Node would take most of a short command's time.
import fs from 'node:fs'
import path from 'node:path'
import { manifest, root } from '../../packaging/options.mjs'
import { aotTarget, builtExecutable } from '../../packaging/targets.mjs'
import { isolatedEnvironment } from '../../test/support/runner/isolated-environment.mjs'
import { withUnpackedExecutable } from './archives.mjs'
import { packFolder, repositoryField } from './package.mjs'
import { checkVersion } from './program-check.mjs'
import { inTemporaryFolder, run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/** @type {(release: Release) => object} */
export function executableManifest(release) {
  return {
    name: release.executablePackage.name,
    version: release.version,
    description:
      'tsctl, an etcdctl work-alike, as one executable for x64 Linux that starts no Node',
    keywords: ['etcd', 'etcdctl', 'cli'],
    license: manifest.license,
    ...repositoryField(release),
    bin: { tsctl: 'bin/tsctl' },
    os: ['linux'],
    cpu: ['x64'],
    libc: ['glibc'],
    // Yarn would otherwise keep the executable in a ZIP file, from which it cannot be started.
    preferUnplugged: true,
  }
}

/** @type {(release: Release) => string} */
function readmeOf({ name, version, tag, repository, executablePackage }) {
  const guide = 'docs/guides/install.md'
  const manual = repository
    ? `[The manual](${repository.url}/blob/${tag}/${guide}#choose-an-npm-package)`
    : `The page \`${guide}\` in the package \`${name}\``
  return `# ${executablePackage.name}

tsctl is a command line for [etcd](https://etcd.io), with the commands, flags and output of etcdctl.
This package installs it as one executable for x64 Linux with glibc. The command starts no Node.

\`\`\`sh
npm install --global ${executablePackage.name}@${version}
tsctl --help
\`\`\`

For other platforms, for the client library, and as a dependency in \`package.json\`, use the
package \`${name}\`. Both provide the same command, so install only one globally.
${manual} compares them.

tsctl is licensed under ${manifest.license}. \`LICENSES.txt\` has the licenses of the runtime
and the libraries in the executable.
`
}

/**
 * Packs the executable of the last build as `tarball`.
 * @type {(release: Release, tarball: string) => void}
 */
export function buildExecutablePackage(release, tarball) {
  inTemporaryFolder((folder) => {
    const executable = path.join(folder, 'bin/tsctl')
    fs.cpSync(builtExecutable(aotTarget), executable)
    fs.chmodSync(executable, 0o755)
    for (const file of ['LICENSE', 'dist/bin/LICENSES.txt']) {
      fs.copyFileSync(path.join(root, file), path.join(folder, path.basename(file)))
    }
    fs.writeFileSync(path.join(folder, 'README.md'), readmeOf(release))
    packFolder(folder, { manifest: executableManifest(release), tarball })
  })
}

/**
 * Installs the package globally and in a project. All other tests of the executable run on the
 * archive, so the installed command must be the same file.
 * @param {Release} release
 */
export function testExecutablePackage(release) {
  const { name, tarball } = release.executablePackage
  const installations = [
    { flags: ['--global'], command: 'bin/tsctl' },
    { flags: [], command: 'node_modules/.bin/tsctl' },
  ]
  withUnpackedExecutable(release, aotTarget, (tested) => {
    for (const { flags, command } of installations) {
      inTemporaryFolder((cwd) => {
        // npm would copy the tarball into the user's cache.
        const folders = [`--prefix=${cwd}`, `--cache=${cwd}/cache`]
        run('npm', ['install', ...flags, '--offline', '--ignore-scripts', ...folders, tarball], {
          cwd,
        })
        const installed = path.join(cwd, command)
        if (!fs.readFileSync(installed).equals(fs.readFileSync(tested))) {
          throw new Error(`the command of ${name} differs from the executable in the archive`)
        }
        checkVersion([installed], release)
        runJobWithoutNode(installed, cwd)
      })
    }
  })
}

/** @type {(command: string, cwd: string) => void} */
function runJobWithoutNode(command, cwd) {
  fs.writeFileSync(path.join(cwd, 'node'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
  const env = { ...isolatedEnvironment({ home: cwd }), PATH: `${cwd}:${process.env.PATH}` }
  const job = ['sh', path.join(root, 'scripts/check/install/job.sh'), command]
  run(command, ['run', '--', ...job, 'keys', 'link', 'signal'], { cwd, env })
}
