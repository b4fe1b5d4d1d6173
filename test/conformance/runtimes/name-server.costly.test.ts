// These tests run both runtimes in a private network, whose only DNS server never responds.
import { spawnSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import { skipWhen } from '../../support/runner/skipping.js'
import { needsLinuxShell, onEachRuntime, startScript } from './runtimes.js'

const needsPrivateNetwork = skipWhen(
  spawnSync('unshare', ['-rnm', 'sh', '-c', 'ip link set lo up && mount --bind /etc /etc'])
    .status !== 0,
  'a private network needs `unshare`, `ip` and the permission to use them',
)

/** No lookup ends during a test, so `first_line` does not wait for Node to exit. */
const setUp = `set -e
  printf 'nameserver 127.0.0.1\\noptions timeout:30 attempts:5\\n' >resolv.conf
  ip link set lo up
  mount --bind resolv.conf /etc/resolv.conf
  first_line() { head -n 1 <("$@" 2>&1); }
  dns='dgram.createSocket("udp4").bind(53, "127.0.0.1", () => console.log())'
  first_line node -e "$dns" >/dev/null`

const run = (script: string) =>
  onEachRuntime(async (runtime) => {
    const env = { SCRIPT: `${setUp}\n${script}\necho end` }
    const { output, waitForOutput } = startScript(runtime, 'unshare -rnm bash -c "$SCRIPT"', env)
    await waitForOutput('end\n')
    return output.stdout
  })

const options = { ...needsLinuxShell, ...needsPrivateNetwork }

describe('the built program, with a DNS server that does not respond,', options, () => {
  test.each(['get k --command-timeout=2s', 'doctor'])('names that cause in %s', async (line) => {
    const stdout = await run(`first_line tsctl ${line} --endpoints=etcd.test:2379`)
    expect(stdout).toContain('the DNS lookup of etcd.test failed or timed out')
  })

  test('uses another endpoint, whose name is in /etc/hosts', async () => {
    const stdout = await run(`
      tsctl server --listen-peer-urls= --listen-client-urls=http://127.0.0.1:2379 &>log &
      tsctl get k --endpoints=127.0.0.1:2379 --command-timeout=60s
      first_line tsctl put k v --endpoints=etcd.test:2379,localhost:2379 --command-timeout=10s`)
    expect(stdout).toBe('OK\nend\n')
  })
})
