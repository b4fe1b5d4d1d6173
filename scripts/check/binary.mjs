// This script builds the single executable in a dry run of the release, and tests it in place of
// the Node CLI. It runs the executable in an otherwise empty root file system, under its aliases
// and as a user without a home directory, and in the root file system of the Docker image. It then
// runs the tutorial, golden, crash, lock, failover, mixed-cluster and HTTP tests with it.
//
// It is part of `npm run check:install`, and needs a package registry, root privileges, and
// Debian's busybox-static, which the image contains.
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'
import { makeRootFolder } from '../../packaging/root-folder.mjs'
import { allTargets, hostTarget, platformOf } from '../../packaging/targets.mjs'
import { inTemporaryFolder } from '../release/programs.mjs'

const binaries = '/usr/local/bin'
const tsctl = `${binaries}/tsctl`

/** The commands to run in the minimal root file system, each with its expected output. */
const standaloneChecks = [
  [[tsctl, 'run', '--', tsctl, 'put', 'greeting', 'hello'], /^OK\n$/],
  [[`${binaries}/etcdctl`, 'version'], /^etcdctl version: /],
  [[`${binaries}/etcdutl`, 'version'], /^etcdutl version: /],
  [[`${binaries}/etcd`, '--version'], /^etcd Version: /],
]

const imageChecks = [
  [[tsctl, 'run', '--', '/bin/sh', '-c', `${tsctl} put a 1; pwd`], /^OK\n\/\n$/],
  // GitHub's runner starts a job's container with `tail`, and scripts begin with /usr/bin/env.
  [['/bin/tail', '-n1', '/usr/share/doc/debian-packages.txt'], /^libstdc/],
  [['/usr/bin/env', 'echo', 'found'], /^found\n$/],
  [['/usr/local/libexec/tsctl', 'version'], /^etcdctl version: /],
  [['/usr/local/libexec/tsctl', `${binaries}/etcd`, '--version'], /^etcd Version: /],
  [['/usr/local/libexec/tsctl', 'sh', '-c', 'touch /etcd-data/a && echo "$0"', 'é'], /^é\n$/],
]

/**
 * Runs a command in a chroot as a user that has no name. /proc is mounted for this process only, as
 * it would be in a container.
 */
const inRootFolder = `mount --rbind /proc "$0/proc" &&
  exec env -i "$(command -v chroot)" --userspec=1000:1000 "$0" "$@"`

function checkInRootFolder(populate, checks) {
  inTemporaryFolder((folder) => {
    fs.chmodSync(folder, 0o755)
    populate(folder)
    for (const [command, expected] of checks) {
      const args = ['--mount', 'sh', '-c', inRootFolder, folder, ...command]
      const output = execFileSync('unshare', args, { encoding: 'utf8' })
      if (!expected.test(output)) throw new Error(`${command.join(' ')} printed ${output}`)
    }
  })
}

/** Runs the Dockerfile commands that build /image, with `folder` as the target. */
function makeImage(folder) {
  const text = fs.readFileSync(path.join(root, 'Dockerfile'), 'utf8').replaceAll('\\\n', '')
  const commands = [...text.matchAll(/^RUN (.* \/image.*)$/gm)].map(([, command]) => command)
  for (const command of commands) {
    execFileSync('sh', ['-c', command.replaceAll(' /image', ` ${folder}`)], { cwd: root })
  }
}

/**
 * Runs `node` in the image's root folder, as GitHub's runner does for an action such as checkout.
 * It needs the executable that `checkBinary` builds.
 */
export function checkJobContainer(node) {
  const populate = (folder) => {
    makeImage(folder)
    fs.copyFileSync(node, path.join(folder, 'node'))
  }
  const action = "child_process.execFileSync('tar', ['-cz', 'bin/sh']).length > 0"
  checkInRootFolder(populate, [[['/node', '--print', action], /^true\n$/]])
}

export function checkBinary() {
  const options = { cwd: root, stdio: ['ignore', 'inherit', 'inherit'] }
  inTemporaryFolder((folder) => {
    const targets = allTargets.filter((target) => platformOf(target) === hostTarget())
    const args = ['scripts/release/main.mjs', 'dry-run', targets.join(','), `--folder=${folder}`]
    execFileSync(process.execPath, args, options)
  })
  checkInRootFolder(makeRootFolder, standaloneChecks)
  console.log('the single executable, alone in a root folder: works')
  checkInRootFolder(makeImage, [...standaloneChecks, ...imageChecks])
  console.log('the root folder of the image: works')
  const tests = [
    'conformance/tutorial',
    'conformance/golden',
    'conformance/mixed-cluster',
    'conformance/runtimes/closed-pipe',
    'conformance/runtimes/environment',
    'conformance/runtimes/name-server',
    'conformance/runtimes/passwords',
    'conformance/runtimes/streams',
    'server/recovery/crash',
    'server/failed-starts',
    'server/full-memory',
    'cli/fast-path/trust',
    'cli/runtime/contexts/program',
    'cli/lazy-modules',
    'cli/process',
    'cli/commands/lock/chaos',
    'cli/runtime/process/long-running',
    'cli/runtime/process/supervisor',
    'data/s3/credential-sources',
  ]
  // A filter without the extension selects the files of that name in every tier.
  const files = tests.map((name) => `test/${name}.`)
  const titlePrefixes = [
    ...['the tutorial: tsctl with', 'tsctl with bundled', 'a cluster of etcd and tsctl'],
    ...['kill -9', 'a machine with', 'a server that shows', 'the built program', 'a failed start'],
  ]
  const titles = ['--testNamePattern', `^(${titlePrefixes.join('|')})`]
  const env = { ...process.env, TSCTL_BINARY: path.join(root, 'dist/bin/tsctl') }
  const args = ['vitest', 'run', '--mode=scheduled', '--reporter=dot', ...titles, ...files]
  execFileSync('npx', args, { ...options, env })
  execFileSync('npm', ['run', '--silent', 'check:http'], { ...options, env })
  // The scheduled run freezes the member at the remaining frames.
  const frozenFrames = ['vitest', 'run', '--mode=all', 'test/conformance/frozen-frames.']
  execFileSync('npx', frozenFrames, { ...options, env })
}

if (process.argv[1] === import.meta.filename) checkBinary()
