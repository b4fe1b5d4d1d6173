// Tests how commands interpret a location: URLs of other providers, access keys that are limited to
// a prefix, and buckets that are shared with other objects and other programs.
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type Files, systemFiles } from '../../../src/platform/files/files.js'
import { liveRun } from '../../support/cli/live-run.js'
import { lastLine } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { listing, type ScriptedS3, s3Error, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { madeUpKeys } from '../../support/s3/test-settings.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

const cluster = suiteServer()
const s3 = suiteResource(() => startScriptedS3())
const home = suiteDir()
let env: Record<string, string>

beforeAll(async () => {
  const endpoints = { ETCDCTL_ENDPOINTS: cluster.endpoint, AWS_ENDPOINT_URL: s3.endpoint }
  env = { ...madeUpKeys, ...endpoints, HOME: home }
  await tsctl('put /mode live')
})

const tsctl = createTsctl(() => ({ env }))

describe('a URL with an unknown scheme', () => {
  const readOnlyFiles: Files = {
    ...systemFiles,
    makeDir: async (dir) => expect.fail(`created ${dir}`),
  }

  test.each([
    'backup follow URL',
    'backup status URL',
    'backup verify URL',
    'backup prune URL --keep-for 1d',
    'snapshot save URL',
    'snapshot save out.db --from URL',
    'snapshot status URL',
    'snapshot verify URL',
    'snapshot hashkv URL',
    'snapshot restore URL@20m',
    'get k --snapshot URL',
    'ls --from URL',
    'diff / --to URL',
    'import URL --dry-run',
    'auth import URL --dry-run',
    'watch k --state URL',
    'context set prod --backup URL',
  ])('is refused in %s, with the S3 interface of its provider', async (line) => {
    const { code, stderr } = await tsctl(line.replace('URL', 'gs://backups/prod'), {
      files: readOnlyFiles,
    })
    expect(stderr).toMatch(/gs:\/\/ URLs are not supported: .*--s3-endpoint https:\/\/storage\.goo/)
    expect(code).not.toBe(0)
  })

  test.each([
    `snapshot restore ${recordedFile} --data-dir URL`,
    'export / --to-dir URL',
    'server --data-dir URL',
    'defrag --data-dir URL',
    'context set prod --cacert URL',
  ])('is refused in %s, which needs a local path', async (line) => {
    const { code, stderr } = await tsctl(line.replace('URL', 'gs://backups/prod'), {
      files: readOnlyFiles,
    })
    expect([code > 0, stderr]).toEqual([true, expect.stringContaining('must be a local path')])
  })

  test.each([
    ['AZ://a/b', 'Azure has no S3 interface'],
    ['file:///a', 'use the path without file://'],
    ['https://example.com/a.db', 'if the provider has an S3 interface'],
    ['git+ssh://a/b', 'if the provider has an S3 interface'],
    ['C://a.db', 'no such file'],
    ['./gs://a.db', 'no such file'],
  ])('%s is reported with "%s"', async (location, message) => {
    expect(lastLine(await tsctl(`snapshot status ${location}`))).toContain(message)
  })

  test('in a context fails only the commands that use the backup', async () => {
    await tsctl(`context set edited --endpoints ${cluster.endpoint} --backup /backup`)
    const names = await readdir(home, { recursive: true })
    const file = path.join(home, names.find((name) => name.endsWith('.yaml')) ?? '')
    await writeFile(file, (await readFile(file, 'utf8')).replace('/backup', 'gs://backups/prod'))
    expect((await tsctl('get /mode --from edited')).shown).toBe('/mode\nlive\n')
    expect(lastLine(await tsctl('get /mode --from edited@20m'))).toContain('gs:// URLs are not')
    await rm(file)
  })
})

describe('a backup in a bucket', () => {
  const url = 's3://backups/prod'
  let backup: ReadonlyMap<string, Buffer>

  /** Runs an agent until it has logged `pattern`, and returns its log. */
  async function follow(pattern: RegExp, ...flags: string[]): Promise<string> {
    const agent = liveRun(['backup', 'follow', url, '--upload-every=100ms', ...flags], env)
    await agent.waitForOutput(pattern).finally(() => agent.interrupt())
    await agent.code
    return agent.stderr()
  }

  /** Like AWS, this responds with 403 for a missing object, as the key cannot list the bucket. */
  const limitToPrefix: ScriptedS3['script'] = ({ method, url: { pathname, searchParams } }) => {
    const name = decodeURIComponent(pathname.split('/').slice(2).join('/'))
    const isMissing = name !== '' && /GET|HEAD/.test(method) && !s3.objects.has(name)
    const isAllowed = (name || searchParams.get('prefix'))?.startsWith('prod/') && !isMissing
    return isAllowed ? undefined : s3Error(403, 'AccessDenied')
  }

  beforeAll(async () => {
    s3.script = limitToPrefix
    await follow(/took a snapshot/, '--single-writer')
    backup = new Map(s3.objects)
  })

  beforeEach(() => {
    s3.script = undefined
    s3.requests.length = 0
    s3.objects.clear()
    for (const [name, content] of backup) s3.objects.set(name, content)
  })

  test.each([
    `backup status ${url}`,
    `backup verify ${url}`,
    `backup prune ${url} --keep-for 14d`,
    `ls --from ${url}`,
    `ls --from ${url}@2`,
    `get /mode --snapshot ${url}@2`,
    `snapshot restore ${url}@2 --data-dir HOME/restored`,
  ])('is read by %s with a key that is limited to its prefix', async (line) => {
    s3.script = limitToPrefix
    await tsctl.ok(line.replace('HOME', home))
  })

  test.each(['other', 'other@2'])('such a key is told that it may not read %s', async (name) => {
    s3.script = limitToPrefix
    expect(lastLine(await tsctl(`ls --from s3://backups/${name}`))).toContain(
      'refused s3:GetObject',
    )
  })

  test('is not hidden by a snapshot of the same name', async () => {
    s3.objects.set('prod', await readFile(recordedFile))
    for (const line of [
      `snapshot restore ${url} --data-dir ${home}/hidden`,
      `get /mode --snapshot ${url}`,
      `get /mode --from ${url}`,
      `get /mode --from ${url}@2`,
    ]) {
      expect(lastLine(await tsctl(line))).toContain(`use ${url}/ for the backup`)
    }
    for (const flag of [`--from ${url}/`, `--from ${url}/@2`, `--snapshot ${url}/`]) {
      expect((await tsctl(`get /mode ${flag}`)).stdout).toBe('/mode\nlive\n')
    }
    expect((await tsctl(`backup status ${url}`)).code).toBe(0)
    expect((await tsctl(`snapshot status ${url}`)).code).toBe(0)
    await follow(/has the same name as the backup.*end the location with \/.*s3:\/\/backups\/prod/)
  })

  test('is not hidden by such a snapshot if the server, like MinIO, no longer lists it', async () => {
    s3.objects.set('prod', await readFile(recordedFile))
    s3.script = ({ url: { searchParams } }) =>
      searchParams.has('prefix') ? listing([]) : undefined
    for (const line of [`ls --from ${url}`, `ls --from ${url}/`, `backup status ${url}`]) {
      expect(lastLine(await tsctl(line))).toContain("hides the backup's files: rename the object")
    }
  })

  test('is not started under the name of an object, or in a directory bucket', async () => {
    s3.objects.set('old', Buffer.from('snapshot'))
    expect(lastLine(await tsctl('backup follow s3://backups/old'))).toContain('use another prefix')
    expect(lastLine(await tsctl('backup follow s3://a--use1-az4--x-s3/b'))).toContain(
      'not supported',
    )
    expect(s3.requests.filter(({ method }) => method === 'PUT')).toEqual([])
  })

  test('has only its own unfinished uploads aborted', async () => {
    const own = '00000009-20261223T140501Z.db'
    const names = ['prod/orders.dump', 'prod/a.db', `prod/b/${own}`, `test/${own}`, `prod/${own}`]
    const uploads = names.map((name) => `<Upload><Key>${name}</Key><UploadId>1</UploadId></Upload>`)
    const body = `<ListMultipartUploadsResult>${uploads.join('')}</ListMultipartUploadsResult>`
    s3.script = ({ url: { searchParams } }) => (searchParams.has('uploads') ? { body } : undefined)
    await follow(/revision/)
    const aborted = s3.requests.filter(({ url: { searchParams } }) => searchParams.has('uploadId'))
    expect(aborted.map((request) => request.url.pathname)).toEqual([`/backups/prod/${own}`])
  })
})
