// cure.ts: does what a remedy says, as it is printed: commands run as in a shell, flags go to the
// command that failed, and only a place like FILE is filled in.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import { run } from '../../cli/framework/run.js'
import type { Scenery } from './scene.js'

/** Commands of tsctl, one after the other, up to the end of the sentence. */
const toolCommands = /\btsctl (?:'[^']*'|\\.|[^\s;)'\\]|\s)+/g
const shellCommands = /\(umask [^)]+\)/g
const flagsInText = /(--[a-z-]+)=([^\s;)]+)/g

/** The situation as it is afterwards. */
export async function cured(remedy: string, scenery: Scenery): Promise<Scenery> {
  if (scenery.byHand !== undefined) {
    const { byHand, ...before } = scenery
    return { ...before, ...(await byHand()) }
  }
  for (const [line] of remedy.matchAll(shellCommands)) {
    const running = promisify(execFile)('setsid', ['-w', 'sh', '-c', line])
    running.child.stdin?.end('secret\n')
    await running
  }
  for (const [line] of remedy.matchAll(toolCommands)) {
    for (const command of line.split(' && ')) await follow(command)
  }
  const rest = remedy.replace(toolCommands, '').replace(shellCommands, '')
  const flags = new Map(Object.entries(scenery.fill ?? {}))
  for (const [, name = '', value = ''] of rest.matchAll(flagsInText)) {
    const isPlace = /[A-Z]{4}/.test(value)
    if (!isPlace && !flags.has(name)) flags.set(name, value.replace(/[,.]$/, ''))
  }
  const kept = scenery.flags.filter((flag) => !flags.has(flag.replace(/=.*/s, '')))
  return { ...scenery, flags: [...kept, ...[...flags].map(([name, value]) => `${name}=${value}`)] }
}

/** Whoever is asked for a password says `pw`. */
async function follow(command: string): Promise<void> {
  const [, ...words] = (command.match(/(?:'[^']*'|\\.|[^\s'\\])+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|\\(.)/g, '$1$2'),
  )
  const env = { ETCDCTL_PASSWORD: 'pw' }
  const got = await run(words, { connection: 'real', env, stdin: 'pw\npw\n' })
  expect(got.code, `${command}\n${got.stdout}${got.stderr}`).toBe(0)
}
