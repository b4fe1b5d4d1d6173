// This module applies the remedy of a diagnosis exactly as it is printed. Its commands run as they
// would in a shell, its flags are added to the command that failed, and only placeholders such as
// FILE are filled in.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { expect } from 'vitest'
import { run } from '../../support/cli/run.js'
import type { ScenarioSetup } from './scenario.js'

/** Matches a tsctl command up to the end of the clause or the line. */
const tsctlCommands = /\btsctl (?:'[^']*'|\\.|[^\n;)'\\])+/g
const shellCommands = /\(umask [^)]+\)/g
const flagsInText = /(--[a-z-]+)=([^\s;)]+)/g

/** Applies `remedy` and returns the setup with which the command should now succeed. */
export async function applyRemedy(remedy: string, setup: ScenarioSetup): Promise<ScenarioSetup> {
  if (setup.fixManually !== undefined) {
    const { fixManually, ...before } = setup
    return { ...before, ...(await fixManually()) }
  }
  for (const [line] of remedy.matchAll(shellCommands)) {
    // In a session of its own, the command cannot prompt on the terminal of the test run.
    const shell = spawn('sh', ['-c', line], { detached: true, stdio: ['pipe', 'ignore', 'pipe'] })
    shell.stdin.end('secret\n')
    const [stderr, [code]] = await Promise.all([text(shell.stderr), once(shell, 'close')])
    expect(code, `${line}\n${stderr}`).toBe(0)
  }
  for (const [command] of remedy.matchAll(tsctlCommands)) await runCommandLine(command)
  const rest = remedy.replace(tsctlCommands, '').replace(shellCommands, '')
  const flags = new Map(Object.entries(setup.fill ?? {}))
  for (const [, name = '', value = ''] of rest.matchAll(flagsInText)) {
    const isPlaceholder = /[A-Z]{4}/.test(value)
    if (!isPlaceholder && !flags.has(name)) flags.set(name, value.replace(/[,.]$/, ''))
  }
  const unchangedFlags = setup.flags.filter((flag) => !flags.has(flag.replace(/=.*/s, '')))
  return {
    ...setup,
    flags: [...unchangedFlags, ...[...flags].map(([name, value]) => `${name}=${value}`)],
  }
}

/** Runs one tsctl command line and expects it to succeed. Every password prompt receives `pw`. */
async function runCommandLine(command: string): Promise<void> {
  const [, ...args] = (command.match(/(?:'[^']*'|\\.|[^\s'\\])+/g) ?? []).map((token) =>
    token.replace(/'([^']*)'|\\(.)/g, '$1$2'),
  )
  const env = { ETCDCTL_PASSWORD: 'pw' }
  const result = await run(args, { connection: 'real', env, stdin: 'pw\npw\n' })
  expect(result.code, `${command}\n${result.stdout}${result.stderr}`).toBe(0)
}
