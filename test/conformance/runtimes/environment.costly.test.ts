// These tests start both runtimes in unusual surroundings, and give them unusual commands to run.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { needsExecutable, needsLinuxShell, onEachRuntime, runScript } from './runtimes.js'

let server: EmbeddedServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server.stop())

const run = (script: string, env = {}) =>
  onEachRuntime((runtime) =>
    runScript(runtime, script, { ETCDCTL_ENDPOINTS: server.endpoint, ...env }),
  )

describe('the built program, in a deleted working directory,', needsLinuxShell, () => {
  const runInDeleted = (script: string) => run(`mkdir gone; cd gone; rmdir ../gone; ${script}`)

  test('runs commands and their children', async () => {
    const script = 'tsctl put k v; tsctl get k --prefix; tsctl lock job -- echo job'
    expect(await runInDeleted(script)).toEqual({ code: 0, stdout: 'OK\nk\nv\njob\n', stderr: '' })
  })

  test.each([
    'context set a --endpoints=127.0.0.1:1 --backup=backups',
    'snapshot save file.db',
    'server --data-dir=data --listen-peer-urls= --listen-client-urls=http://127.0.0.1:0',
    'server --data-dir=$HOME/data --log-outputs=logs/a.log --enable-log-rotation --listen-peer-urls= --listen-client-urls=http://127.0.0.1:0',
  ])('refuses the relative path in %s', async (line) => {
    const { stdout } = await runInDeleted(`tsctl ${line} 2>&1 |
      grep -Eom1 'working directory was deleted|no such file or directory'; echo $PIPESTATUS`)
    expect(stdout).toMatch(/^\D+\n[1-9]\n$/)
  })
})

describe('the built program, without a server on its Unix socket,', needsLinuxShell, () => {
  test.each(['get k', 'get k --prefix'])('ends %s with an error', async (line) => {
    const { code, stderr } = await run(`tsctl ${line} --command-timeout=300ms`, {
      ETCDCTL_ENDPOINTS: 'unix://absent',
    })
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/Error: context deadline exceeded\n$/),
    ])
  })
})

describe.each(['', 'nohup'])('the built program, started by "%s",', needsLinuxShell, (launcher) => {
  const lock = `${launcher} tsctl lock job --`

  test('runs a script without #!, by its path and from PATH', async () => {
    const script = `echo 'echo "$#: $1"; exit 3' >job; chmod +x job
      ${lock} ./job 'a b'; echo $?; PATH=$PWD:$PATH ${lock} job '$x' y; echo $?`
    expect((await run(script)).stdout).toBe('1: a b\n3\n2: $x\n3\n')
  })

  test('names a program that is missing or not executable', async () => {
    const { stderr } = await run(`touch plain; ${lock} no-such-program; ${lock} ./plain; ${lock} /`)
    expect(stderr.split('\n')).toEqual([
      'Error: exec: "no-such-program": executable file not found in $PATH',
      'Error: fork/exec ./plain: permission denied',
      'Error: fork/exec /: permission denied',
      '',
    ])
  })

  test("gives a job the shell's descriptors, and none of its own", async () => {
    const job = `sh -c 'ls /proc/$$/fd; cat $0' <(echo text) 7>file 12</dev/null 200>lock | cat`
    const expected = (await run(job)).stdout
    expect(expected).toMatch(/^200\n.*^7\ntext\n$/ms)
    expect((await run(`${lock} ${job}`)).stdout).toBe(expected)
  })
})

describe('the built program', needsLinuxShell, () => {
  test.each(['UTC-3', '<+0530>-5:30', ':/usr/share/zoneinfo/America/St_Johns'])(
    'agrees with date about the local time with TZ=%s',
    async (TZ) => {
      const script = `minute() { date +%H:%M; }
        before=$(minute)
        logged=$(script -qfc 'echo $$ >pid; exec tsctl server --listen-peer-urls= \\
          --listen-client-urls=http://127.0.0.1:0' /dev/null </dev/null |
          { grep -aom1 '^[0-9][0-9]:[0-9][0-9]'; kill $(cat pid); cat >/dev/null; })
        [[ $logged == $before || $logged == $(minute) ]] && echo equal || echo $logged $before`
      expect((await run(script, { TZ })).stdout).toBe('equal\n')
    },
  )

  test('hides a password from the process list', async () => {
    const script = `tsctl --user=a:secret lock job -- sh -c 'tr -d "\\0" </proc/$PPID/cmdline'`
    expect((await run(script)).stdout).toBe('tsctl (arguments hidden)')
  })
})

describe('the built program as the executable', { ...needsLinuxShell, ...needsExecutable }, () => {
  const runExecutable = (script: string) =>
    runScript('executable', script, { ETCDCTL_ENDPOINTS: server.endpoint })

  test('names its build only on a terminal', async () => {
    const onTerminal = await runExecutable(`script -qec 'tsctl --version' /dev/null`)
    expect(onTerminal.stdout).toMatch(/^Build: (aot|aot-hardened|bytecode), Bun \d/m)
    expect((await run('tsctl --version')).stdout).not.toContain('Build')
  })

  test('honors --preload in BUN_OPTIONS', async () => {
    const script = `echo 'console.log("loaded")' >a.js; BUN_OPTIONS='--preload ./a.js' tsctl put k v`
    expect(await runExecutable(script)).toEqual({ code: 0, stdout: 'loaded\nOK\n', stderr: '' })
  })

  test.each([450, 512, 600, 700, 1024])('with a stack of %i kB, works or refuses', async (size) => {
    const result = await runExecutable(`seq 50000 | tsctl put long >/dev/null; set -o pipefail
      ulimit -s ${size}; tsctl get long --prefix | wc -l`)
    const success = { code: 0, stdout: '50002\n', stderr: '' }
    const refusal = { code: 1, stdout: '0\n', stderr: expect.stringContaining('ulimit -s') }
    expect(size < 1024 ? [success, refusal] : [success]).toContainEqual(result)
  })
})
