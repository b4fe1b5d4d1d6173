// Tests where the server log goes: how the flags resolve to outputs, which combinations are
// rejected with etcd's messages, and logging to a file.
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { resolveLogConfig } from '../../../../src/cli/runtime/log/log-settings.js'
import { createLineLog } from '../../../../src/platform/log.js'
import { defaultsOf } from '../../../../src/server/setting.js'
import { type LogSettings, logSettings } from '../../../../src/server/settings.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { startServerProcess } from '../../../support/servers/server-process.js'

const plan = (settings: Partial<LogSettings>) =>
  resolveLogConfig({ ...defaultsOf(logSettings), ...settings })

test.each([
  [['default'], { isToStderr: true, isToStdout: false, files: [] }],
  [['stdout', 'a.log', 'stderr'], { isToStderr: true, isToStdout: true, files: ['a.log'] }],
  [['systemd/journal'], { isToStderr: true, isToStdout: false, files: [] }],
  [['stderr', '/dev/null'], { isToStderr: false, isToStdout: false, files: [] }],
])('resolves the log outputs %j', (outputs, expected) => {
  expect(plan({ outputs })).toMatchObject(expected)
})

test('rotation has the defaults of etcd, and its keys are case-insensitive', () => {
  const outputs = ['a.log']
  const megabyte = 1024 * 1024
  expect(plan({ outputs, isRotated: true }).rotation).toEqual({
    sizeMaxBytes: 100 * megabyte,
    ageMaxMs: 0,
    backupsMax: 0,
    isLocalTime: false,
    isCompressed: false,
  })
  const rotation =
    '{"maxsize": 1, "MaxAge": 2, "maxBackups": 3, "localtime": true, "compress": true}'
  expect(plan({ outputs, isRotated: true, rotation }).rotation).toEqual({
    sizeMaxBytes: megabyte,
    ageMaxMs: 2 * 24 * 60 * 60 * 1000,
    backupsMax: 3,
    isLocalTime: true,
    isCompressed: true,
  })
})

test.each<[Partial<LogSettings>, string]>([
  [{ outputs: ['default', 'a'] }, 'multi logoutput for "default" is not supported yet'],
  [{ isRotated: true }, '--log-outputs requires a single file path'],
  [{ isRotated: true, outputs: ['a', 'b'] }, '--log-outputs requires a single file path'],
  [{ isRotated: true, outputs: ['a'], rotation: '{' }, 'improperly formatted log rotation config'],
  [{ isRotated: true, outputs: ['a'], rotation: '{"maxsize":"1"}' }, 'maxsize must be a whole'],
  [{ isRotated: true, outputs: ['a'], rotation: '{"compress":1}' }, 'compress must be true or'],
])('rejects %j', (settings, expectedError) => {
  expect(() => plan(settings)).toThrow(expectedError)
})

test('the console format separates the parts of a line with tabs', () => {
  const lines: string[] = []
  const log = createLineLog(
    'info',
    (line) => lines.push(line),
    () => 0,
    'console',
  )
  log.warn('a "quoted" word', { id: 2n ** 63n, urls: ['a', 'b'], none: undefined })
  log.info('nothing more')
  expect(lines).toEqual([
    '1970-01-01T00:00:00.000Z\twarn\ta "quoted" word\t{"id": 9223372036854775808, "urls": ["a", "b"]}\n',
    '1970-01-01T00:00:00.000Z\tinfo\tnothing more\n',
  ])
})

test('a server writes its log to a file, and nothing to standard error', async () => {
  const dir = testDir()
  const file = path.join(dir, 'logs', 'etcd.log')
  const flags = ['--log-level=info', '--log-format=console', '--enable-log-rotation']
  await using server = await startServerProcess([...flags, `--log-outputs=${file}`])
  await server.stop('SIGTERM')
  expect(server.log).toEqual([])
  expect(await readFile(file, 'utf8')).toMatch(/Z\tinfo\tready to serve client requests\t\{"/)
})
