// Tests the `curl` line of docs/internals/releasing.md, on a server that redirects as GitHub does.
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { describeArchive } from '../../../scripts/release/archives.mjs'
import { writeChecksums } from '../../../scripts/release/checksums.mjs'
import { describeRelease } from '../../../scripts/release/release.mjs'
import { readCodeBlocks } from '../../support/code-blocks.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { needsCurl, needsGnuInstall } from '../../support/programs/system-programs.js'

const heading = "The owner's steps for the first release"
const line = readCodeBlocks('docs/internals/releasing.md', heading, 'sh').find((block) =>
  block.includes('curl '),
)

async function serveRelease() {
  const folder = testDir()
  const release = describeRelease({ name: 'tsctl', version: '1.2.0' }, { env: {}, folder })
  fs.mkdirSync(release.assets)
  const pack = (target: string, contents: string) => {
    const archive = describeArchive(release, target)
    fs.mkdirSync(path.join(folder, archive.folder), { recursive: true })
    fs.writeFileSync(path.join(folder, archive.executable), `#!/bin/sh\necho ${contents}\n`)
    execFileSync('tar', ['-czf', archive.file, archive.folder], { cwd: folder })
  }
  for (const target of ['linux-x64', 'linux-x64-musl']) pack(target, target)
  writeChecksums(release.assets)

  const server = createServer(({ url = '' }, response) => {
    const name = path.basename(url)
    const file = path.join(release.assets, name)
    if (url === `/OWNER/NAME/releases/download/${release.tag}/${name}`) {
      response.writeHead(302, { location: `/storage/${name}` }).end()
    } else if (url === `/storage/${name}` && fs.existsSync(file)) {
      response.end(fs.readFileSync(file))
    } else response.writeHead(404).end('Not Found')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    server.close()
  })

  const installed = path.join(folder, 'bin/tsctl')
  /** Runs the line as a step of a job, in which another command follows. */
  const runJob = (version: string) => {
    const script = line
      .replace('https://github.com', `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
      .replace('VERSION', version)
      .replace('sudo ', '')
      .replace('/usr/local/bin/tsctl', `'${installed}'`)
    expect(script).not.toMatch(/https:|sudo|\/usr\/local/)
    const env = { PATH: process.env.PATH, HOME: folder, TMPDIR: folder }
    return new Promise((resolve) => {
      execFile('sh', ['-ec', `${script}echo continued`], { env }, (error, stdout, stderr) =>
        resolve({ hasFailed: error !== null, output: stdout + stderr }),
      )
    })
  }
  return { release, pack, runJob, installed }
}

describe('the documented download', { ...needsCurl, ...needsGnuInstall }, () => {
  test('installs the executable of the pinned version', async () => {
    const { runJob, installed } = await serveRelease()
    const output = 'tsctl-1.2.0-linux-x64.tar.gz: OK\ncontinued\n'
    expect(await runJob('1.2.0')).toEqual({ hasFailed: false, output })
    expect(String(execFileSync(installed))).toBe('linux-x64\n')
  })

  test.each([
    { fault: 'a wrong checksum', cause: 'FAILED', damage: ({ pack }) => pack('linux-x64', 'new') },
    {
      fault: 'a list without the archive',
      cause: 'no file was verified',
      damage: ({ release }) =>
        fs.writeFileSync(`${release.assets}/SHA256SUMS`, `${'0'.repeat(64)}  other.tar.gz\n`),
    },
    {
      fault: 'no list',
      cause: '404',
      damage: ({ release }) => fs.rmSync(`${release.assets}/SHA256SUMS`),
    },
    { fault: 'an unknown version', cause: '404', version: '1.3.0' },
  ])('with $fault, installs nothing and ends the job', async ({ cause, damage, version }) => {
    const served = await serveRelease()
    damage?.(served)
    const result = await served.runJob(version ?? '1.2.0')
    expect(result).toEqual({ hasFailed: true, output: expect.stringContaining(cause) })
    expect(fs.existsSync(served.installed)).toBe(false)
  })
})
