// What a person at a terminal sees of a server, and that others see what they saw before.
import { expect, test } from 'vitest'
import { formatTerminalLogLine } from '../../../../src/cli/commands/server/terminal-log.js'
import { formatReadyMessage } from '../../../../src/cli/commands/server.js'
import { freePorts } from '../../../support/free-ports.js'
import { liveRun } from '../../framework/live-run.js'

test('a line of the log in short', () => {
  const ts = new Date(2026, 0, 2, 3, 4, 5).toISOString()
  const line = (level: string) =>
    JSON.stringify({ level, ts, caller: 'x', msg: 'became leader', term: 2, name: 'm\x1b1' })
  expect(formatTerminalLogLine(line('info'))).toBe('03:04:05 became leader term=2 name=m\\x1b1\n')
  expect(formatTerminalLogLine(line('info'), 20)).toBe('03:04:05 became lea…\n')
  expect(formatTerminalLogLine(line('warn'), 20)).toBe(
    '03:04:05 WARN  became leader term=2 name=m\\x1b1\n',
  )
})

test('where it is, and where its data are', () => {
  expect(formatReadyMessage(['127.0.0.1:2379'], 'default.etcd')).toBe(
    'Ready at http://127.0.0.1:2379, data in ./default.etcd, Ctrl-C ends\n',
  )
  expect(formatReadyMessage(['https://h:1'], undefined)).toContain('https://h:1, data in memory, ')
})

test.each([true, false])('a terminal (%s) gets short lines, a pipe JSON', async (isTerminal) => {
  const [client, peer] = await freePorts(2)
  const urls = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`]
  const words = ['--listen-client-urls', '--advertise-client-urls'].flatMap((f) => [
    f,
    urls[0] ?? '',
  ])
  const peers = ['--listen-peer-urls', urls[1] ?? '', '--data-dir=']
  const server = liveRun(['server', ...words, ...peers], {}, { isTerminal })
  await server.shows(
    isTerminal ? /^Ready at .*, data in memory\. Press Ctrl-C to stop\.$/m : /^serving clients/m,
  )
  server.interrupt()
  expect(await server.code).toBe(0)
  const isJson = server
    .stderr()
    .split('\n')
    .filter(Boolean)
    .every((line) => line.startsWith('{"'))
  expect(isJson).toBe(!isTerminal)
})
