// Writes the code samples of the pages about the client and about testing into a temporary project,
// in which `tsctl` is this checkout, and starts the server that they use.
import { execFile } from 'node:child_process'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { startEmbedded } from '../support/servers/embedded.js'

export const root = path.join(import.meta.dirname, '../..')
export const pages = [
  'guides/client',
  'guides/migrate-from-etcd3',
  'guides/client-examples',
  'guides/testing',
  'reference/client',
]

interface Sample {
  page: string
  text: string
  /** The path of the sample, without a file extension. */
  file: string
  isTest: boolean
}

export interface SampleProject extends AsyncDisposable {
  readonly dir: string
  readonly samples: readonly Sample[]
  /** Runs Node in the project, and returns its standard output. */
  runNode(...args: readonly string[]): Promise<string>
}

export async function createSampleProject(): Promise<SampleProject> {
  const samples: Sample[] = []
  const { dir, removeDir } = temporaryDir('samples-')
  const server = await startEmbedded({ storage: 'memory' })
  await mkdir(path.join(dir, 'node_modules'))
  await symlink(root, path.join(dir, 'node_modules/tsctl'))
  for (const name of ['@types', 'etcd3', 'vitest']) {
    await symlink(path.join(root, 'node_modules', name), path.join(dir, 'node_modules', name))
  }
  for (const page of pages) {
    const content = await readFile(path.join(root, `docs/${page}.md`), 'utf8')
    for (const [, written = ''] of content.matchAll(/```ts\n([\s\S]*?)```/g)) {
      const text = written.replaceAll('127.0.0.1:2379', server.endpoint)
      const file = path.join(dir, `${path.basename(page)}-${samples.length}`)
      samples.push({ page, text, file, isTest: text.includes("from 'vitest'") })
      await writeFile(`${file}.mts`, text)
    }
  }
  return {
    dir,
    samples,
    runNode: async (...args) =>
      (await promisify(execFile)(process.execPath, args, { cwd: dir })).stdout,
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]()
      await removeDir()
    },
  }
}
