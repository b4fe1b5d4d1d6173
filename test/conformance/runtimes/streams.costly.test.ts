// These tests give both runtimes each kind of standard input and output.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { attachLoopDevice } from '../../support/programs/loop-device.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { needsExecutable, needsLinuxShell, onEachRuntime, runScript } from './runtimes.js'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server.stop())

const prelude = `
  stored() { tsctl get "$1" --print-value-only; }
  # Prints the file position and the flags, such as O_NONBLOCK, of one of the shell's descriptors.
  position() { awk '$1 == "pos:" { print "position", $2 }' /proc/$$/fdinfo/$1; }
  flags() { grep flags /proc/self/fdinfo/$1; }
  terminal() { script -qec "stty $1; $2" /dev/null </dev/null | tr -d '\\r'; }
`

const run = (script: string) =>
  onEachRuntime((runtime) =>
    runScript(runtime, prelude + script, { ETCDCTL_ENDPOINTS: server.endpoint }),
  )

describe('the built program reads', needsLinuxShell, () => {
  test.each<[what: string, script: string, stdout: string, stderr?: RegExp]>([
    [
      'a value from the position of a file',
      `printf 'in1\\nv\\xff' >f; { read -r key; tsctl put $key; position 0; } <f; stored in1`,
      'OK\nposition 6\nv\xff\n',
    ],
    [
      'a large value from the position of a file',
      `seq 100000 >f; { read -r; tsctl put in2; position 0; } <f; stored in2 | sed -n '1p;99999p'`,
      'OK\nposition 588895\n2\n100000\n',
    ],
    [
      'a password from the position of a file',
      `printf 'root\\nsecret\\n' >f
       tsctl run -- bash -c '{ read -r name; tsctl user add $name --interactive=false; } <f
         tsctl user grant-role root root && tsctl auth enable && tsctl --user root:secret put k v' |
         tail -1`,
      'OK\n',
    ],
    [
      'a transaction from the position of a file',
      `printf 'title\\n\\nput in3 v\\n\\n\\n' >f; { read -r; tsctl txn; } <f`,
      'SUCCESS\n\nOK\n',
    ],
    [
      'an import from the position of a file',
      `printf 'a=1\\nb=2\\n' >f; tsctl del in4/ --prefix >/dev/null
       { read -r; tsctl import - --format env --to-prefix in4/ >/dev/null; } <f
       tsctl get in4/ --prefix`,
      'in4/b\n2\n',
    ],
    [
      'nothing at the end of a file',
      `echo v >f; { read -r; tsctl put in5; echo $?; position 0; } <f`,
      '128\nposition 2\n',
      /needs 1 argument and input/,
    ],
    [
      'nothing of a file that it does not need',
      `seq 2 >f; while read -r line; do tsctl put in6 $line --prev-kv >/dev/null; echo $line; done <f`,
      '1\n2\n',
    ],
    [
      'a file without a size',
      'tsctl put in7 </proc/sys/kernel/ostype; stored in7',
      'OK\nLinux\n\n',
    ],
    [
      'the rest of a pipe',
      `seq 100000 | { read -r; tsctl put in8; }; stored in8 | sed -n '1p;99999p'`,
      'OK\n2\n100000\n',
    ],
    [
      'a pipe without leaving it non-blocking',
      'echo v | { flags 0 >before; tsctl put in9; flags 0 | cmp - before; }',
      'OK\n',
    ],
    ['an empty socket', 'tsctl put in10; echo $?', '128\n', /needs 1 argument and input/],
    ['/dev/null', 'tsctl put in11 </dev/null; echo $?', '128\n', /needs 1 argument and input/],
    ['a closed descriptor', 'tsctl put in12 <&-; echo $?', '128\n', /needs 1 argument and input/],
    ['a directory', 'tsctl put in13 </; echo $?', '1\n', /read \/dev\/stdin: is a directory/],
    [
      'a terminal',
      `printf 'typed\\n\\4' | script -qec 'tsctl put in14' /dev/null >/dev/null; stored in14`,
      'typed\n\n',
    ],
  ])('%s', async (_what, script, stdout, stderr = /^$/) => {
    expect(await run(script)).toEqual({ code: 0, stdout, stderr: expect.stringMatching(stderr) })
  })
})

describe.each([
  ['on the fast path', 'get out'],
  ['with the full CLI', 'get out --prefix'],
])('the built program writes %s', needsLinuxShell, (_path, get) => {
  test.each<[what: string, script: string, stdout: string, stderr?: RegExp]>([
    [
      'to a file at its position',
      '{ echo a; GET; position 1; } >f; cat f',
      'a\nout\nv\nposition 8\n',
    ],
    [
      'into the middle of a file',
      'echo 0123456789 >f; { read -rn1 <&1; GET; } 1<>f; cat f',
      '0out\nv\n789\n',
    ],
    ['to the end of a file', 'echo a >f; GET >>f; GET >>f; cat f', 'a\nout\nv\nout\nv\n'],
    ['to a socket', 'GET', 'out\nv\n'],
    [
      'to a pipe without leaving it non-blocking',
      '{ flags 3 3>&1 >before; GET; flags 3 3>&1 >after; } | cat; cmp before after',
      'out\nv\n',
    ],
    ['to a pipe without a reader', 'mkfifo f; exec 3<>f 4>f 3<&-; GET >&4; echo $?', '0\n'],
    ['to a closed descriptor', 'GET >&-; echo $?', '0\n'],
    ['to a full device', 'GET >/dev/full; echo $?', '6\n', /no space left on device/],
    ['to a terminal', `terminal 'cols 80 rows 24' 'GET'`, 'out\nv\n'],
    ['to a terminal without a size', `terminal 'cols 0 rows 0' 'GET'`, 'out\nv\n'],
  ])('%s', async (_what, script, stdout, stderr = /^$/) => {
    const result = await run(
      `tsctl put out v >/dev/null\n${script.replaceAll('GET', `tsctl ${get}`)}`,
    )
    expect(result).toEqual({ code: 0, stdout, stderr: expect.stringMatching(stderr) })
  })
})

describe('the built program writes to a block device', needsLinuxShell, () => {
  test.for<[what: string, command: string]>([
    ['a value on the fast path', 'tsctl get disk/small'],
    ['a value with the full CLI', 'tsctl get disk/small --prefix'],
    ['a large value on the fast path', 'tsctl get disk/large'],
    ['a large output', 'tsctl get disk/ --prefix'],
    ['the events of a watch', 'tsctl watch disk/ --prefix --initial --count 2'],
    ['the output of a long-running command', 'tsctl lease keep-alive --once $lease'],
    ['an error', 'tsctl get 2>&1'],
  ])('%s', async ([_what, command], context) => {
    const device = attachLoopDevice(context)
    const script = `
      seq 100000 | tsctl put disk/large >/dev/null; tsctl put disk/small v >/dev/null
      lease=$(tsctl lease grant 3600 | cut -d' ' -f2)
      print() { echo before; ${command}; echo "after $?"; }
      print >file; print >${device}
      cmp -n $(wc -c <file) file ${device} && (($(wc -l <file) > 2))`
    expect(await run(script)).toEqual({ code: 0, stdout: '', stderr: '' })
  })
})

describe('the built program', needsLinuxShell, () => {
  test('writes an error to a file at its position, and ignores a closed standard error', async () => {
    const script = '{ echo a; tsctl get; echo b; } >f 2>&1; tsctl get 2>&-; echo $?; cat f'
    expect((await run(script)).stdout).toMatch(/^128\na\nError: get command needs .*\nb\n$/)
  })

  const putLarge = 'tsctl put large $(printf %06000d 0) >/dev/null'

  // Node takes this for a reader that has gone.
  test('does not write to the reading end of a pipe', needsExecutable, async () => {
    const script = `${putLarge}; echo | { tsctl get large 1<&0 2>/dev/null || echo failed; } | cat`
    const { stdout } = await runScript('executable', script, { ETCDCTL_ENDPOINTS: server.endpoint })
    expect(stdout).toBe('failed\n')
  })

  test('writes to the terminal that /dev/tty was when it was opened', async () => {
    const inner = "script -qec 'tsctl get large >&3' /dev/null >/dev/null"
    const script = `${putLarge}; terminal 'cols 80' "exec 3>/dev/tty; ${inner}" | tr -cd 0 | wc -c`
    expect((await run(script)).stdout).toBe('6000\n')
  })

  const value = 'v'.repeat(50)

  test.each([
    ['cols 40 rows 24', false],
    ['cols 0 rows 0', true],
  ])('shortens a table only for a known width: %s', async (size, isWhole) => {
    const script = `tsctl put wide ${value} >/dev/null; terminal '${size}' 'tsctl get wide -w table --columns key,value'`
    const { stdout } = await run(script)
    expect(stdout).toContain('wide')
    expect(stdout.includes(value)).toBe(isWhole)
  })

  /** Prints the log on a terminal up to the line that etcd's test harness waits for. */
  const readyLine = (size: string, command: string): string => `
    script -qfc "stty ${size}; echo \\$\\$ >pid; exec ${command} --listen-peer-urls= \\
      --listen-client-urls=http://127.0.0.1:0" /dev/null </dev/null |
      { grep -am1 'ready to serve client requests'; kill $(cat pid); cat >/dev/null; } | tr 0-9 0`

  test('logs whole lines on a terminal without a size', async () => {
    const { stdout } = await run(readyLine('cols 0 rows 0', 'tsctl server'))
    expect(stdout).toMatch(/^00:00:00 ready to serve client requests/)
  })

  test('logs JSON on a terminal if it is called as etcd', async () => {
    const { stdout } = await run(readyLine('cols 20 rows 24', 'etcd'))
    expect(stdout).toMatch(/^\{"level":"info",.*"msg":"ready to serve client requests".*\}\r\n$/)
  })
})
