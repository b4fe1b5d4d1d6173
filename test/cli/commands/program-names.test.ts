// Tests the CLI when it is started under the names of etcd's own tools, `etcdctl` and `etcdutl`.
import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { programName } from '../../../src/cli/command-line/arguments/program.js'
import { tsctlVersion } from '../../../src/protocol/etcd/version.js'
import { lastLine, type Run, run } from '../../support/cli/run.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

const etcdutl = (...args: string[]): Promise<Run> => run(args, { program: 'etcdutl' })

test.each([
  ['/usr/local/bin/tsctl', '/usr/bin/node', 'tsctl'],
  ['/usr/local/bin/etcdctl', '/usr/bin/node', 'etcdctl'],
  ['/root/etcdutl.js', '/usr/bin/node', 'etcdutl'],
  ['/$bunfs/root/tsctl', 'etcdctl', 'etcdctl'],
  ['/$bunfs/root/tsctl', 'etcdctl.exe', 'etcdctl'],
])('the script %s started by %s runs as %s', (file, program, name) => {
  expect(programName([file, program])).toBe(name)
})

describe('version', () => {
  test('prints the version of the emulated tool, and --version adds the tsctl version', async () => {
    for (const program of ['tsctl', 'etcdctl', 'etcdutl'] as const) {
      const tool = program === 'etcdutl' ? 'etcdutl' : 'etcdctl'
      const text = `${tool} version: 3.7.4\nAPI version: 3.7\n`
      expect(String((await run(['version'], { program })).stdout)).toBe(text)
      for (const flag of ['--version', '-v']) {
        const { code, stdout } = await run([flag], { program })
        expect([code, String(stdout)]).toEqual([0, `${text}tsctl version: ${tsctlVersion}\n`])
      }
    }
  })

  test('of tsctl matches package.json', async () => {
    expect(JSON.parse(await readFile('package.json', 'utf8')).version).toBe(tsctlVersion)
  })
})

test('help, errors and completion use the name under which the program was started', async () => {
  const program = 'etcdctl'
  expect((await run(['gett'], { program })).stderr).toContain(
    'unknown command "gett" for "etcdctl"\n\nDid you mean this?\n\tget\n\nRun \'etcdctl --help\'',
  )
  expect(String((await run(['help', 'get'], { program })).stdout)).toContain('  etcdctl get <key>')
  for (const shell of ['bash', 'zsh', 'fish', 'powershell']) {
    const { stdout } = await run(['completion', shell], { program })
    expect(String(stdout)).toContain('etcdctl')
    expect(String(stdout)).not.toContain('tsctl')
  }
})

test('etcdutl offers exactly the commands of the real etcdutl', async () => {
  const { stdout } = await etcdutl()
  const commands = [...String(stdout).matchAll(/^ {2}([a-z]+) +[A-Z]/gm)].map(
    ([, command]) => command,
  )
  expect(commands.sort()).toEqual(
    ['completion', 'defrag', 'hashkv', 'help', 'migrate', 'snapshot', 'version'].sort(),
  )
  expect(String(stdout).match(/^\w.* commands\b/gm)).toEqual([
    'Cluster maintenance commands',
    'Utility commands',
  ])
  expect(lastLine(await etcdutl('get', 'a'))).toBe("Run 'etcdutl --help' for usage.")
  const status = await etcdutl('--timeout', '5s', 'snapshot', 'status', recordedFile)
  expect(status).toEqual(await run(['snapshot', 'status', recordedFile]))
  const hash = await etcdutl('hashkv', recordedFile, '--timeout=1s', '--rev=90')
  expect(hash).toEqual(await run(['snapshot', 'hashkv', recordedFile, '--rev=90']))
})

test('etcdutl logs the steps of a restore', async () => {
  const dir = testDir()
  const { code, stderr } = await etcdutl('snapshot', 'restore', recordedFile, `--data-dir=${dir}`)
  expect(code).toBe(0)
  expect([...stderr.matchAll(/\tinfo\t([^\t]+)\t{/g)].map(([, message]) => message)).toEqual([
    'restoring snapshot',
    'added member',
    'restored snapshot',
  ])
})
