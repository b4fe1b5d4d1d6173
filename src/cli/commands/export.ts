// export [prefix]: every key of a source as lines of JSON or as YAML, for people, version control
// and `import`. It ends with a line that says so: a file without it is not complete. With --to-dir
// each key gets a file of its own, with --manifest objects of Kubernetes are written for kubectl,
// and `--format env` is a file of variables.

import type { KeyRange } from '../../connection/key-range.js'
import {
  exportVersion,
  type StoredExportEnd,
  type StoredExportHeader,
  type StoredExportRow,
} from '../../data/keyspace/export-file.js'
import { type LeaseTtls, learnTtls } from '../../data/keyspace/lease-ttls.js'
import { knownPart, rangesOf } from '../../data/keyspace/level.js'
import type { Source } from '../../data/keyspace/source.js'
import { bytes, defineCommand, UsageError } from '../framework/context.js'
import { fromHelp, separatorOf, sourceWord, withSource } from '../framework/sources.js'
import { localPath, ValueError } from '../framework/values.js'
import { jsonText, type Value } from '../output/value.js'

export const exportCommand = defineCommand({
  words: (command) =>
    command
      .argument('[prefix]')
      .option('--from <source>', fromHelp, sourceWord)
      .option(
        '--format <format>',
        'jsonl: a line of JSON for each key (the default); yaml; env: NAME=value',
        formatOf,
      )
      .option('--to-dir <dir>', 'write a file for each key into this folder', localPath)
      .option('--manifest', 'write objects of Kubernetes for `kubectl apply`', false)
      .option('--namespace <name>', 'with --manifest: a namespace and everything in it')
      .option(
        '--encryption-provider-config <file>',
        "with --manifest: the API server's file with the encryption keys",
      )
      .option('--separator <string>', 'separator between names', '/'),
  options(flags, args) {
    const [prefix = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('export takes one key or prefix')
    const { from, format, toDir: folder, separator, namespace } = flags
    const level = { prefix: bytes(prefix), separator: separatorOf(separator) }
    const { manifest: isManifest, encryptionProviderConfig: encryptionConfig } = flags
    if (folder === '') throw new UsageError('--to-dir needs the name of a folder')
    if (isManifest) {
      if (format !== undefined) throw new UsageError('--manifest always writes YAML')
      return { level, from, to: { manifest: { namespace, encryptionConfig, folder } } }
    }
    if (namespace !== undefined || encryptionConfig !== undefined) {
      const flag = namespace === undefined ? '--encryption-provider-config' : '--namespace'
      throw new UsageError(`${flag} needs --manifest`)
    }
    if (folder === undefined) return { level, from, to: { format: format ?? 'jsonl' } }
    if (format !== undefined)
      throw new UsageError(
        '--format cannot be used with --to-dir, which writes a file for each key',
      )
    return { level, from, to: { folder } }
  },
  async run(ctx, options) {
    const { from, to } = options
    await withSource(ctx, from, async (source) => {
      // What it says of itself must hold, also when it was made of another export.
      const level = knownPart(source, options.level)
      if ('manifest' in to) {
        const { exportManifests } = await import('./export/manifest.js')
        return exportManifests(ctx, source, { ...to.manifest, level })
      }
      const format = 'format' in to ? to.format : undefined
      if (format === 'env') {
        const { assignment, variablesOf } = await import('../../data/keyspace/variables.js')
        return ctx.write([...(await variablesOf(source, level))].map(assignment).join(''))
      }
      const ranges = rangesOf(level)
      // First, because a user who may read these keys alone can ask nothing else for the revision.
      const count = (await source.counts(ranges)).reduce((sum, one) => sum + one, 0)
      const revision = await source.revision()
      const header: StoredExportHeader = {
        tsctlExport: exportVersion,
        from: source.name,
        prefix: level.prefix,
        separator: level.separator,
        revision,
        count,
      }
      const rows = rowsOf(source, ranges)
      if ('folder' in to) {
        const { exportToFolder } = await import('./export/folder.js')
        return exportToFolder(ctx, { folder: to.folder, level, header, rows })
      }
      const layout = await layouts[format ?? 'jsonl']()
      await ctx.write(layout.header(header))
      let written = 0
      for await (const batch of rows) {
        await ctx.write(batch.map((row) => layout.row(row)).join(''))
        written += batch.length
      }
      await ctx.write(layout.end(written))
    })
  },
})

const formats = ['jsonl', 'yaml', 'env'] as const
type ExportFormat = (typeof formats)[number]

function formatOf(text: string): ExportFormat {
  const format = formats.find((one) => one === text)
  if (format !== undefined) return format
  throw new ValueError(`must be one of ${formats.join(', ')}`)
}

interface Layout {
  header(header: StoredExportHeader): string
  row(row: StoredExportRow): string
  end(count: number): string
}

async function* rowsOf(
  source: Source,
  ranges: readonly KeyRange[],
): AsyncGenerator<readonly StoredExportRow[], void, undefined> {
  const ttls: LeaseTtls = new Map()
  for (const range of ranges) {
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      const leases = pairs.map(({ lease }) => lease)
      await learnTtls(ttls, leases, (lease) => source.ttlOf(lease))
      yield pairs.map(({ key, value }, at): StoredExportRow => {
        const id = leases[at] ?? 0n
        const lease = id === 0n ? undefined : BigInt.asUintN(64, id).toString(16)
        return { key, value, lease, ttl: ttls.get(id) }
      })
    }
  }
}

const line = (value: Value): string => `${jsonText(value)}\n`

const layouts: Readonly<Record<Exclude<ExportFormat, 'env'>, () => Promise<Layout>>> = {
  jsonl: async () => ({
    header: (header) => line({ ...header }),
    row: (row) => line({ ...row }),
    end: (end) => line({ end } satisfies StoredExportEnd),
  }),
  async yaml() {
    const { yamlText } = await import('../output/yaml.js')
    return {
      header: (header) => `${yamlText({ ...header })}keys:\n`,
      row: (row) => yamlText([{ ...row }]),
      end: (end) => yamlText({ end } satisfies StoredExportEnd),
    }
  },
}
