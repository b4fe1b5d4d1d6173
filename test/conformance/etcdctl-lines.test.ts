// Tests the table of etcdctl's commands and flags, which decides what the name etcdctl checks.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import {
  etcdctlCommands,
  etcdctlGlobalFlags,
} from '../../src/cli/command-line/checks/etcdctl-lines.js'
import { resolveCommand } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import { skipWhen } from '../support/runner/skipping.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { needsEtcd } from '../support/servers/real-etcd.js'

const toNames = (text: string): string[] => text.split(' ').filter(Boolean).sort()

test('tsctl declares every command and flag of the table', async () => {
  for (const [command, ownFlags] of Object.entries(etcdctlCommands)) {
    const { path, flags, isTsctlOnly = false } = await resolveCommand(command.split(' '), registry)
    expect([path.join(' '), isTsctlOnly]).toEqual([command, false])
    expect(flags.map(({ name }) => name)).toEqual(
      expect.arrayContaining(toNames(`${ownFlags} ${etcdctlGlobalFlags}`)),
    )
  }
})

async function flagsInHelp(args: string[]): Promise<string[]> {
  const { stdout, stderr } = await promisify(execFile)('etcdctl', args)
  const names = [...`${stdout}${stderr}`.matchAll(/^\s+(?:-\w, )?--(\w[\w-]*)/gm)].map(
    ([, it]) => it,
  )
  return [...new Set(names)].filter((name) => name !== 'help').sort()
}

const needsEtcdctl = { ...needsEtcd, ...skipWhen(!isEtcdSince('3.7'), 'the table is that of 3.7') }

test('the table has the flags of the real etcdctl', needsEtcdctl, async () => {
  expect(await flagsInHelp(['options'])).toEqual(toNames(etcdctlGlobalFlags))
  for (const [command, ownFlags] of Object.entries(etcdctlCommands))
    expect(await flagsInHelp([...command.split(' '), '--help']), command).toEqual(toNames(ownFlags))
})
