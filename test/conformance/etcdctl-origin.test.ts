// Tests the `origin` of the commands, which decides what the name etcdctl checks.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { etcdctlGlobalFlags } from '../../src/cli/command-line/flags/global-flags.js'
import { resolveCommand } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import { listCommands } from '../support/command-names.js'
import { skipWhen } from '../support/runner/skipping.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { needsEtcd } from '../support/servers/real-etcd.js'

const commands = await listCommands()

test('a command declares every flag of its origin', async () => {
  for (const { name, origin } of commands) {
    const { flags } = await resolveCommand(name.split(' '), registry)
    expect(
      flags.map((it) => it.name),
      name,
    ).toEqual(expect.arrayContaining([...(origin?.flags ?? [])]))
  }
})

async function flagsInHelp(args: string[]): Promise<string[]> {
  const { stdout, stderr } = await promisify(execFile)('etcdctl', args)
  const names = [...`${stdout}${stderr}`.matchAll(/^\s+(?:-\w, )?--(\w[\w-]*)/gm)].map(
    ([, it]) => it,
  )
  return [...new Set(names)].filter((name) => name !== 'help').sort()
}

const needsEtcdctl = { ...needsEtcd, ...skipWhen(!isEtcdSince('3.7'), 'the marks are for 3.7') }

test('the marked flags are those of the real etcdctl', needsEtcdctl, async () => {
  expect(await flagsInHelp(['options'])).toEqual(etcdctlGlobalFlags.map((it) => it.name).sort())
  const marked = commands.filter(({ origin }) => origin?.program === 'etcdctl')
  expect(marked.map(({ name }) => name)).toContain('member list')
  for (const { name, origin } of marked)
    expect(await flagsInHelp([...name.split(' '), '--help']), name).toEqual(
      origin?.flags.toSorted(),
    )
})
