// Tests that a server keeps its keys across a restart, however its data directory is left empty.
import { expect, test } from 'vitest'
import {
  needsLinuxShell,
  onEachRuntime,
  runScript,
} from '../../../conformance/runtimes/runtimes.js'

const urlFlags = '--listen-client-urls=http://127.0.0.1:0 --listen-peer-urls='

/** `with_server` starts $SERVER, runs one command of tsctl against it, and stops it. */
const script = `set -e
  printf '%s\\n' 'data-dir: ""' 'listen-client-urls: http://127.0.0.1:0' \\
    'listen-peer-urls: http://127.0.0.1:0' >~/etcd.yml
  mkfifo ~/ready
  with_server() {
    bash -c "exec env $SERVER" >~/ready 2>~/log &
    read -r _ _ _ endpoint <~/ready
    tsctl --endpoints "\${endpoint:?}" "$@"
    kill $!; wait $!
  }
  with_server put k v
  with_server get k
  ls`

test.each([
  [`tsctl server ${urlFlags} --data-dir "$unset"`, 'default.etcd'],
  [`etcd ${urlFlags} --name m1 --data-dir=`, 'm1.etcd'],
  [`ETCD_DATA_DIR= tsctl server ${urlFlags}`, 'default.etcd'],
  ['tsctl server --config-file ~/etcd.yml', 'default.etcd'],
  [`tsctl server ${urlFlags} --data-dir named`, 'named'],
])('`%s` keeps its keys in %s', needsLinuxShell, async (SERVER, dir) => {
  const result = await onEachRuntime((runtime) => runScript(runtime, script, { SERVER }))
  expect(result).toEqual({ code: 0, stdout: `OK\nk\nv\n${dir}\n`, stderr: '' })
})

test('`run` keeps nothing, even with ETCD_DATA_DIR', needsLinuxShell, async () => {
  const lines = 'tsctl run -- tsctl put k v; tsctl run -- tsctl get k; ls -A'
  const result = await onEachRuntime((runtime) => runScript(runtime, lines, { ETCD_DATA_DIR: 'd' }))
  expect(result).toEqual({ code: 0, stdout: 'OK\n', stderr: '' })
})
