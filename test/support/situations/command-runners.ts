// This module has the two ways in which a situation runs tsctl: the built program in a real shell
// for the long form, and this process for the test suite.
import { execFile } from 'node:child_process'
import { shellQuote } from '../../../src/cli/command-line/arguments/shell-quote.js'
import { run } from '../cli/run.js'
import { programArgv } from '../programs/program.js'
import type { ProcessResult } from '../servers/server-process.js'

/** Runs a line of tsctl commands that are joined by `&&`. */
export type CommandRunner = (
  line: string,
  env: Readonly<Record<string, string>>,
  /** What is typed at the prompt of each command. */
  input?: string,
) => Promise<ProcessResult>

export const formatCommandLine = (args: readonly string[]): string =>
  args.map((arg) => shellQuote(arg, 'posix')).join(' ')

export const runInShell: CommandRunner = (line, env, input = '') =>
  new Promise((resolve) => {
    const typing = formatCommandLine(['printf', '%s', input])
    const script = `tsctl() { ${typing} | ${formatCommandLine(programArgv())} "$@"; }\n${line}`
    const child = execFile('/bin/sh', ['-c', script], { env }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), stdout, stderr }),
    )
    child.stdin?.end()
  })

export const runInProcess: CommandRunner = async (line, env, stdin = '') => {
  const total = { code: 0, stdout: '', stderr: '' }
  for (const command of line.split(/ &&\s+/)) {
    const [, ...args] = (command.match(/(?:'[^']*'|\\.|[^\s'\\])+/g) ?? []).map((token) =>
      token.replace(/'([^']*)'|\\(.)/g, '$1$2'),
    )
    const { code, stdout, stderr } = await run(args, { connection: 'real', env, stdin })
    total.stdout += stdout
    total.stderr += stderr
    if (code !== 0) return { ...total, code }
  }
  return total
}

/** Returns the command lines in a remedy. Each ends where its clause does. */
export const commandLinesOf = (remedy: string): string[] =>
  remedy.match(/\btsctl (?:'[^']*'|\\.|[^\n;)'\\])+/g) ?? []
