// This script runs a command on an imitation of a bare machine with unfriendly settings. PATH has
// only Node, npm and BusyBox, TMPDIR is long and behind a link, colors are forced, the proxy is
// dead, and the variables and the contexts name a decoy cluster. It fails if the decoy is reached.
//
//   node scripts/check/bare-machine.mjs npm test
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'

const deadProxy = 'http://127.0.0.1:9'
/** The TMPDIR of macOS has this many characters, including a final slash. */
const temporaryPathLength = 49

const outputOf = (line) => execFileSync('/bin/sh', ['-c', line], { encoding: 'utf8' }).trim()

/** Returns the only folder of PATH. */
function linkPrograms(folder) {
  const bin = path.join(folder, 'bin')
  fs.mkdirSync(bin)
  const busybox = outputOf('command -v busybox')
  for (const name of outputOf('busybox --list').split('\n'))
    fs.symlinkSync(busybox, path.join(bin, name))
  for (const name of ['node', 'npm', 'npx'])
    fs.symlinkSync(outputOf(`command -v ${name}`), path.join(bin, name))
  return bin
}

function createTemporaryFolder(folder) {
  const link = path.join(folder, 't').padEnd(temporaryPathLength - 1, 'x')
  fs.mkdirSync(`${link}-private`)
  fs.symlinkSync(`${link}-private`, link)
  return `${link}/`
}

/** Returns the variables that make `endpoint` the user's cluster in every way. */
function selectCluster(folder, endpoint) {
  const contexts = { current: 'decoy', contexts: { decoy: { endpoints: [endpoint] } } }
  fs.mkdirSync(path.join(folder, 'tsctl'))
  fs.writeFileSync(path.join(folder, 'tsctl/config.yaml'), JSON.stringify(contexts))
  return { XDG_CONFIG_HOME: folder, TSCTL_CONTEXT: 'decoy', ETCDCTL_ENDPOINTS: endpoint }
}

/** Only npm still reaches its registry, through this machine's own proxy if it has one. */
function selectDeadProxy() {
  const ownProxy = process.env.https_proxy ?? process.env.HTTPS_PROXY
  const registry = new URL(outputOf('npm config get --loglevel=error registry'))
  const names = ['http_proxy', 'https_proxy', 'HTTP_PROXY', 'HTTPS_PROXY']
  return {
    ...Object.fromEntries(names.map((name) => [name, deadProxy])),
    no_proxy: undefined,
    NO_PROXY: undefined,
    ...(ownProxy
      ? { npm_config_https_proxy: ownProxy }
      : { npm_config_noproxy: registry.hostname }),
  }
}

let connectionCount = 0
const decoy = net.createServer((socket) => {
  connectionCount++
  socket.destroy()
})
await once(decoy.listen(0, '127.0.0.1'), 'listening')
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'bare-'))
try {
  // As root, some tests start processes as another user.
  fs.chmodSync(folder, 0o755)
  const env = {
    ...process.env,
    ...selectCluster(folder, `http://127.0.0.1:${decoy.address().port}`),
    ...selectDeadProxy(),
    PATH: linkPrograms(folder),
    TMPDIR: createTemporaryFolder(folder),
    FORCE_COLOR: '1',
    ETCDCTL_WRITE_OUT: 'json',
    INTEROP: undefined,
  }
  const [command, ...args] = process.argv.slice(2)
  const [code] = await once(spawn(command, args, { env, stdio: 'inherit' }), 'close')
  console.log(`The decoy cluster received ${connectionCount} connections.`)
  process.exitCode = connectionCount > 0 ? 1 : (code ?? 1)
} finally {
  decoy.close()
  fs.rmSync(folder, { recursive: true, force: true })
}
