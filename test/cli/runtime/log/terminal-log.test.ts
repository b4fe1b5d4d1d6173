// Tests the short log format that a server uses on a terminal, and that a pipe still gets JSON.
import { expect, test } from 'vitest'
import { formatReadyMessage } from '../../../../src/cli/commands/server.js'
import { formatTerminalLogLine } from '../../../../src/cli/runtime/log/terminal-log.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'

test('formats a log line in the short form', () => {
  const ts = new Date(2026, 0, 2, 3, 4, 5).toISOString()
  const line = (level: string) =>
    JSON.stringify({ level, ts, caller: 'x', msg: 'became leader', term: 2, name: 'm\x1b1' })
  expect(formatTerminalLogLine(line('info'))).toBe('03:04:05 became leader term=2 name=m\\x1b1\n')
  expect(formatTerminalLogLine(line('info'), 38)).toBe('03:04:05 became leader term=2 …\n')
  expect(formatTerminalLogLine(line('info'), 20)).toBe('03:04:05 became lea…\n')
  expect(formatTerminalLogLine(line('warn'), 20)).toBe(
    '03:04:05 WARN  became leader term=2 name=m\\x1b1\n',
  )
})

test('the ready message names the address and the data directory', () => {
  expect(formatReadyMessage(['127.0.0.1:2379'], 'default.etcd')).toBe(
    'Ready at http://127.0.0.1:2379, data in ./default.etcd. Press Ctrl-C to stop.\n',
  )
  expect(formatReadyMessage(['https://h:1'], '/data')).toContain('https://h:1, data in /data. ')
})

test.each([true, false])(
  'logs short lines on a terminal and JSON otherwise (terminal: %s)',
  async (isTerminal) => {
    const [client, peer] = await freePorts(2)
    const urls = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`]
    const clientFlags = ['--listen-client-urls', '--advertise-client-urls'].flatMap((f) => [
      f,
      urls[0] ?? '',
    ])
    const peerFlags = ['--listen-peer-urls', urls[1] ?? '', `--data-dir=${testDir()}`]
    const server = liveRun(['server', ...clientFlags, ...peerFlags], {}, { isTerminal })
    await server.waitForOutput(
      isTerminal ? /^Ready at .*, data in .+\. Press Ctrl-C to stop\.$/m : /^serving clients/m,
    )
    server.interrupt()
    expect(await server.code).toBe(0)
    const isJson = server
      .stderr()
      .split('\n')
      .filter(Boolean)
      .every((line) => line.startsWith('{"'))
    expect(isJson).toBe(!isTerminal)
  },
)
