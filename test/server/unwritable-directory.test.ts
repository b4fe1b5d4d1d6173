// Tests the case of start-up.costly.test.ts that root cannot run. CI runs only the quick tests as
// an ordinary user.
import { chmod, mkdtemp, rmdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { skipWhen } from '../support/runner/skipping.js'
import { runTsctl } from '../support/servers/server-process.js'

const needsOrdinaryUser = skipWhen(process.getuid?.() === 0, 'no file mode restricts root')

describe('the server does not start', needsOrdinaryUser, () => {
  test('in a directory without write permission', async () => {
    const dir = await mkdtemp(path.join(tmpdir(), 'start-'))
    onTestFinished(() => rmdir(dir))
    await chmod(dir, 0o500)
    const listen = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']
    const result = await runTsctl([
      'server',
      '--log-level=error',
      ...listen,
      `--data-dir=${dir}/data`,
    ])
    expect(result).toMatchObject({ code: 1, stdout: '' })
    expect(JSON.parse(result.stderr)).toMatchObject({
      level: 'fatal',
      msg: 'bootstrap failed',
      error: expect.stringMatching(/permission denied/i),
    })
  })
})
