// This module obtains the programs that CI and the scheduled run test against: the releases of
// etcd, its benchmark tool, a program with its Go client, kine, Kubernetes and Node for Windows.
//
// Servers that are already in the folder, as 3.6.18/etcd, etcdctl and etcdutl or kine-0.17.6/kine,
// are used as they are.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'

export const etcdReleases = { 3.5: '3.5.37', 3.6: '3.6.18', 3.7: '3.7.5' }
const kineRelease = '0.17.6'
const benchmarkToolRelease = '3.7.3'
const kubernetesRelease = '1.34'
/** This is the oldest major version that tsctl supports. */
const windowsNodeRelease = '20'

export class MissingGoError extends Error {}

/**
 * `go install` refuses etcd's modules because of their `replace` directives, so a generated module
 * depends on them. The server needs a main package there, because its own would be named `server`.
 */
const etcdMain = `package main
import ("os"; "go.etcd.io/etcd/server/v3/etcdmain")
func main() { etcdmain.Main(os.Args) }
`

/** Returns the folder with etcd, etcdctl and etcdutl of a release, which it builds if necessary. */
export function ensureEtcd(serversDir, release) {
  return ensureFolder(path.join(serversDir, release), (workDir, binDir) => {
    const go = (...args) => runGo(args, { cwd: workDir, env: { CGO_ENABLED: '0' } })
    mkdirSync(path.join(workDir, 'etcd'))
    writeFileSync(path.join(workDir, 'etcd/main.go'), etcdMain)
    const modules = ['server', 'etcdctl', 'etcdutl'].map((name) => `go.etcd.io/etcd/${name}/v3`)
    go('mod', 'init', 'local/etcd')
    go('get', ...modules.map((module) => `${module}@v${release}`))
    const packages = ['./etcd', ...modules.slice(1)]
    go('build', '-mod=mod', '-trimpath', '-o', binDir, ...packages)
  })
}

/** Returns the folder with kine, which it builds if necessary. Its SQLite needs a C compiler. */
export function ensureKine(serversDir) {
  return ensureFolder(path.join(serversDir, `kine-${kineRelease}`), (workDir, binDir) => {
    const env = { GOBIN: binDir, CGO_ENABLED: '1' }
    runGo(['install', `github.com/k3s-io/kine@v${kineRelease}`], { cwd: workDir, env })
  })
}

/**
 * Returns the folder with etcd's `benchmark` tool, which it builds if necessary.
 *
 * @param {string} serversDir
 * @returns {string}
 */
export function ensureBenchmarkTool(serversDir) {
  const dir = path.join(serversDir, `benchmark-${benchmarkToolRelease}`)
  return ensureFolder(dir, (workDir, binDir) => {
    const go = (...args) => runGo(args, { cwd: workDir, env: { CGO_ENABLED: '0' } })
    go('mod', 'init', 'local/benchmark')
    go('mod', 'edit', `-require=go.etcd.io/etcd/v3@v${benchmarkToolRelease}`)
    go('build', '-mod=mod', '-trimpath', '-o', binDir, 'go.etcd.io/etcd/v3/tools/benchmark')
  })
}

/**
 * Returns the folder with `go-writer`, which it builds if necessary. The folder's name has a digest
 * of the source, so that an edit takes effect.
 *
 * @param {string} serversDir
 * @returns {string}
 */
export function ensureGoWriter(serversDir) {
  const release = Object.values(etcdReleases).at(-1)
  const source = readFileSync(new URL('../chaos/go-writer.go', import.meta.url))
  const digest = createHash('sha256').update(source).digest('hex').slice(0, 8)
  const dir = path.join(serversDir, `go-writer-${release}-${digest}`)
  return ensureFolder(dir, (workDir, binDir) => {
    const go = (...args) => runGo(args, { cwd: workDir, env: { CGO_ENABLED: '0' } })
    writeFileSync(path.join(workDir, 'main.go'), source)
    go('mod', 'init', 'local/go-writer')
    go('get', `go.etcd.io/etcd/client/v3@v${release}`)
    go('build', '-mod=mod', '-trimpath', '-o', binDir, '.')
  })
}

/**
 * Returns the folder with kubectl and the programs of a control plane, which it downloads from
 * conda-forge if necessary.
 *
 * @param {string} serversDir
 * @returns {string}
 */
export function ensureKubernetes(serversDir) {
  const dir = path.join(serversDir, `kubernetes-${kubernetesRelease}`)
  return ensureFolder(dir, (workDir, binDir) => {
    const prefix = path.join(workDir, 'env')
    const packages = ['server', 'client'].map((name) => `kubernetes-${name}=${kubernetesRelease}`)
    installFromCondaForge(packages, { prefix, alternative: `put Kubernetes into ${dir}` })
    for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'])
      copyFileSync(path.join(prefix, 'bin', name), path.join(binDir, name))
  })
}

/**
 * Returns the folder with node.exe and npm.cmd, which it downloads from conda-forge if necessary.
 *
 * @param {string} serversDir
 * @returns {string}
 */
export function ensureWindowsNode(serversDir) {
  const dir = path.join(serversDir, `node-windows-${windowsNodeRelease}`)
  return ensureFolder(dir, (workDir, binDir) => {
    const prefix = path.join(workDir, 'env')
    const args = ['--platform', 'win-64', `nodejs=${windowsNodeRelease}`]
    installFromCondaForge(args, { prefix, alternative: `put Node for Windows into ${dir}` })
    cpSync(prefix, binDir, { recursive: true })
  })
}

/** `alternative` says what a user can do instead of installing micromamba. */
function installFromCondaForge(packageArgs, { prefix, alternative }) {
  const args = ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', ...packageArgs]
  const { error, status, stderr } = spawnSync('micromamba', args, { encoding: 'utf8' })
  if (error?.code === 'ENOENT')
    throw new Error(`micromamba is not installed; install it, or ${alternative}`)
  if (status !== 0)
    throw new Error(`micromamba ${args.join(' ')} failed:\n${error?.message ?? stderr}`)
}

/** Builds beside `dir` and then renames, so that an interrupted build is not taken as complete. */
function ensureFolder(dir, build) {
  if (existsSync(dir)) return dir
  console.error(`building ${dir} ...`)
  mkdirSync(path.dirname(dir), { recursive: true })
  const workDir = mkdtempSync(`${dir}-build-`)
  try {
    const binDir = path.join(workDir, 'bin')
    mkdirSync(binDir)
    build(workDir, binDir)
    renameSync(binDir, dir)
  } finally {
    rmSync(workDir, { recursive: true, force: true })
  }
  return dir
}

function runGo(args, { cwd, env }) {
  const { error, status, stderr } = spawnSync('go', args, {
    cwd,
    // An older Go downloads the toolchain that a module needs, unless the variable says otherwise.
    env: { GOTOOLCHAIN: 'auto', ...process.env, ...env, GOWORK: 'off' },
    encoding: 'utf8',
  })
  if (error?.code === 'ENOENT')
    throw new MissingGoError(
      'Go is not installed; install it, or name built servers with --servers',
    )
  if (status !== 0) throw new Error(`go ${args.join(' ')} failed:\n${error?.message ?? stderr}`)
}
