// Tests the commands that use the backup of the context, and what a terminal gets in addition.
import { writeFile } from 'node:fs/promises'
import { beforeAll, describe, expect, test } from 'vitest'
import { readChain } from '../../../src/data/backup/chain/chain.js'
import { createFolderStore } from '../../../src/data/backup/store/store.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { startBackedUpCluster } from '../../support/backups/backed-up-cluster.js'
import { run } from '../../support/cli/run.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { type ContextCli, createContextCli, onTerminal } from './find/context-cli.js'

const cluster = suiteResource(() => startBackedUpCluster())
let cli: ContextCli
/** A time at which /app/mode was `old`, and the time at which the agent stopped. */
let [between, end] = [0, 0]

const clockAt = (time: number, delayMs = 0) => ({
  clock: { ...systemClock, now: () => 0, wall: () => time + delayMs },
})

beforeAll(async () => {
  cli = await createContextCli(cluster)
  await cluster.put('/app/mode', 'old') // revision 2
  await cluster.record(() => cluster.put('/app/mode', 'new'))
  const { runs } = await readChain(createFolderStore(cluster.folder, systemFiles))
  const first = runs[0]?.segments[0]
  between = first?.header.sample?.time ?? first?.time ?? 0
  end = systemClock.wall()
  await cluster.compact()
})

describe('sources and moments', () => {
  const getMode = async (from: string, options = {}) =>
    (await cli(`get /app/mode --print-value-only --from ${from}`, options)).stdout

  test('get reads a revision, a context, a backup and an export', async () => {
    const file = `${cluster.dir}/export.jsonl`
    await writeFile(file, (await cli('export /app/ --from 2')).stdout)
    const sources = ['2', '3', 'prod', 'prod@2', cluster.folder, file]
    const values = await Promise.all(sources.map((from) => getMode(from)))
    expect(values.join('')).toBe('old\nnew\nnew\nold\nnew\nold\n')
    expect((await cli('get a --from 2 --rev 2')).stderr).toContain('cannot be combined')
  })

  test('a time needs no @, unless a file has its name', async () => {
    const later = clockAt(between, 20 * 60_000)
    expect(await getMode('20m', later)).toBe('old\n')
    const saved = await cli(`snapshot save ${cluster.dir}/then.db --from 20m`, later)
    expect(saved.stdout).toContain('Revision 2\n')
    const locate = (name: string) => (name === '20m' ? `${cluster.dir}/then.db` : name)
    const files: typeof systemFiles = {
      ...systemFiles,
      exists: (name) => systemFiles.exists(locate(name)),
      stat: (name) => systemFiles.stat(locate(name)),
      open: (name, mode) => systemFiles.open(locate(name), mode),
    }
    // On the real clock, 20 minutes ago is before the backup began.
    expect(await getMode('20m', { files })).toBe('old\n')
  })

  test('history --since takes a time from the backup', async () => {
    const line = 'history /app/mode -w csv --columns value --since 20m'
    expect((await cli(line, clockAt(between, 20 * 60_000))).stdout).toBe('value\n"new"\n')
  })

  test('a misspelled moment is called that', async () => {
    expect((await cli('ls --from prod@noon')).stderr).toContain(
      '"noon" is neither a revision nor a time',
    )
    const { stderr } = await run(['ls', '--from', '14:05'])
    expect(stderr).toContain('can only be read by revision, not by time')
  })
})

describe('the health of the backup', () => {
  const reach = 'covers the time from TIME to TIME, up to revision 3\n'

  test('status shows it on a terminal, and warns everywhere once it has stopped', async () => {
    expect((await cli('status', clockAt(end))).stderr).toBe('')
    const onScreen = await cli('status', { ...clockAt(end), ...onTerminal() })
    expect(onScreen.stdout).toContain(`the backup in B ${reach}`)
    expect(onScreen.stderr).toBe('')
    const stopped = await cli('status', clockAt(end, 120_000))
    expect(stopped.stderr).toBe(`warning: the backup in B has stopped; it ${reach}`)
    expect(stopped.stdout).not.toContain('backup')
  })

  test('doctor warns, with the command that starts the agent', async () => {
    const { stdout } = await cli('doctor --timeout 60s', clockAt(end, 120_000))
    expect(stdout).toMatch(/^warning +backup +the backup in B has stopped; it covers the time /m)
    expect(stdout).toContain('tsctl --context prod backup follow B\n')
  })

  test('on a terminal, doctor is brief and gives a verdict', async () => {
    const options = { ...clockAt(end), ...onTerminal() }
    const { stdout } = await cli('doctor --timeout 60s', options)
    expect(stdout).toMatch(/^ok +backup +the backup in B covers/m)
    expect(stdout).not.toMatch(/^ok +tcp/m)
    expect(stdout).toMatch(/; \d+ checks passed \(--all lists them\)\n$/)
    expect((await cli('doctor --timeout 60s --all', options)).stdout).toMatch(/^ok +tcp/m)
  })

  test.each(['status', 'verify', 'prune --keep-for 1d --dry-run'])(
    'backup %s takes the folder from the context',
    async (command) => {
      const result = await cli(`backup ${command}`, clockAt(end))
      expect(result.code).toBe(0)
      expect(result).toEqual(await cli(`backup ${command} ${cluster.folder}`, clockAt(end)))
      const { stderr } = await run(['backup', ...command.split(' ')])
      expect(stderr).toContain('specify the backup folder')
    },
  )
})

describe('on a terminal', () => {
  test.each([
    ['ls -l /app', '    KEYS NAME'],
    ['du /app', '    SIZE     KEYS  NAME'],
    ['find -l /app', '    SIZE   REVISION  KEY'],
    ['history /app/', '  REVISION                   TIME EVENT     SIZE  KEY  VALUE'],
    ['context list', 'NAME  ENDPOINTS'],
  ])('%s has column titles', async (line, titles) => {
    expect((await cli(line, onTerminal())).stdout.split('\n')[0]).toBe(titles)
    expect((await cli(line)).stdout).not.toContain(titles)
  })

  test('context list shows the endpoints', async () => {
    expect((await cli('context list', onTerminal())).stdout).toContain(`prod  ${cluster.endpoint}`)
  })

  test('history says that a key has none, although the backup was read', async () => {
    expect((await cli('history /app', onTerminal())).stderr).toMatch(
      /^Hint: the key \/app has no history/,
    )
  })

  test.each(['get /app/', 'get /app', 'history /app'])(
    '%s mentions the keys below',
    async (line) => {
      expect((await cli(line, onTerminal())).stderr).toContain('1 key is below /app/')
      expect((await cli(line)).stderr).toBe('')
    },
  )
})
