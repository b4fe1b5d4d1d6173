// `export [prefix]` writes keys as JSON lines or YAML, for reading, version control and `import`. A
// final line marks the export as complete. --to-dir writes one file per key, --manifest writes
// Kubernetes objects for kubectl, --nested writes YAML for editing, and `--format env` writes
// environment variables.

import {
  exportVersion,
  type StoredExportHeader,
  type StoredExportRow,
} from '../../data/keyspace/export/export-file.js'
import { fetchTtls, type LeaseTtls } from '../../data/keyspace/export/lease-ttls.js'
import { coveredDirectory, directoryRanges } from '../../data/keyspace/key-directory.js'
import { readRanges } from '../../data/keyspace/sources/read-ranges.js'
import type { Source } from '../../data/keyspace/sources/source.js'
import { unsignedHexId } from '../../protocol/etcd/ids.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { defineCommand, explicitFormat, UsageError } from '../command.js'
import { parseChoice, parseLocalPath, textOf } from '../command-line/arguments/flag-values.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import type { SupportedFormats } from '../command-line/flags/supported-formats.js'
import { displayText, escapeForTerminal } from '../output/text/display-text.js'
import { checkHasKeys } from '../runtime/guards/empty-sources.js'
import { checkDeletedFlags, type Since, sinceFlag } from '../runtime/sources/deleted-flags.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { resolveLocation } from '../runtime/sources/location.js'
import { fromFlag, withSource } from '../runtime/sources/sources.js'
import { writeExport } from './export/single-file.js'

const formats = ['jsonl', 'yaml', 'env'] as const

export const exportCommand = defineCommand({
  printsData: true,
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option(...fromFlag)
      .option(
        '--format <format>',
        'export format: jsonl (default, one line per key), yaml, or env (NAME=value)',
        parseChoice(formats),
      )
      .option('--nested', 'write nested YAML for editing and `import --to-prefix`', false)
      .conflicts('nested', ['to-dir', 'manifest'])
      .option(
        '--leases <rule>',
        'with --nested: skip, to accept that keys with a lease are left out',
        parseChoice(['skip']),
      )
      .needs('leases', 'nested')
      .option('--to-dir <dir>', 'write one file per key to this directory', parseLocalPath)
      .option(
        '--prune',
        'with --to-dir: also remove or replace files that tsctl did not write',
        false,
      )
      .needs('prune', 'to-dir')
      .conflicts('prune', ['manifest'])
      .option(
        '--manifest',
        'write Kubernetes objects for `kubectl apply` or `kubectl replace`',
        false,
      )
      .option(
        '-n, --namespace <name>',
        'with --manifest: export this namespace and its objects',
        textOf('name'),
      )
      .option(
        '--crd <name>',
        'with --manifest: export this CRD, its custom resources and the objects that they own',
        textOf('name'),
      )
      .option(
        '--deleted',
        'with --manifest: export deleted objects as they were just before their deletion',
        false,
      )
      .option(...sinceFlag)
      .option(
        '--all',
        'with --manifest: also export finished Jobs and objects that controllers recreate',
        false,
      )
      .option(
        '--list-left-out',
        'with --manifest: instead of exporting, list the objects that the export skips',
        false,
      )
      .conflicts('list-left-out', ['field-managers', 'to-dir'])
      .option(
        '--field-managers',
        'with --manifest: instead of exporting, print kubectl commands that restore managedFields',
        false,
      )
      .conflicts('field-managers', ['to-dir'])
      .option(
        '--encryption-provider-config <file>',
        "with --manifest: the API server's encryption configuration file",
        textOf('path'),
      )
      .option(...folderPrefixFlag)
      .option(...separatorFlag),
  options(flags, args, line) {
    if (line.explicitFlags.has('columns')) {
      const advice = 'use `get --prefix` to choose columns'
      throw new UsageError(`an export has no --columns; ${advice}`, 'unsupportedValue')
    }
    const [prefix = ''] = args
    const { from, format, toDir: folder, namespace } = flags
    const directory = parseFolder(prefix, flags)
    const { manifest: isManifest, encryptionProviderConfig: encryptionConfig } = flags
    checkDeletedFlags(flags)
    if (flags.nested && format && format !== 'yaml')
      throw new UsageError('--nested always writes YAML')
    if (flags.nested && prefix === '') throw new UsageError('--nested needs a prefix argument')
    if (isManifest) {
      if (format !== undefined) throw new UsageError('--manifest always writes YAML')
      const manifest = {
        ...parseManifestFlags(flags, prefix),
        encryptionConfig,
        folder,
      }
      return { directory, from, to: { manifest } }
    }
    const manifestFlag = [
      namespace !== undefined && '--namespace',
      encryptionConfig !== undefined && '--encryption-provider-config',
      flags.deleted && '--deleted',
      flags.all && '--all',
      flags.crd !== undefined && '--crd',
      flags.listLeftOut && '--list-left-out',
      flags.fieldManagers && '--field-managers',
    ].find(Boolean)
    if (manifestFlag) throw new UsageError(`${manifestFlag} needs --manifest`)
    // --format takes precedence over -w, which a wrapper script may pass to every command.
    const hasFormatFlag = format !== undefined
    if (flags.nested)
      return { directory, from, to: { nested: { leases: flags.leases }, hasFormatFlag } }
    if (folder === undefined) {
      const writeOutFormat = explicitFormat(line)?.documentSyntax === 'yaml' ? 'yaml' : 'jsonl'
      return { directory, from, to: { format: format ?? writeOutFormat, hasFormatFlag } }
    }
    if (format !== undefined)
      throw new UsageError(
        '--format cannot be used with --to-dir, which writes a file for each key',
      )
    return { directory, from, to: { folder, prune: flags.prune } }
  },
  formats: ({ to }): SupportedFormats => {
    if ('folder' in to) return 'any'
    if ('format' in to) return to.hasFormatFlag ? 'any' : ['simple', 'json', 'jsonl', 'yaml']
    if ('nested' in to) return to.hasFormatFlag ? 'any' : ['simple', 'yaml']
    if (to.manifest.folder !== undefined) return 'any'
    return to.manifest.output === 'manifests' ? ['simple', 'yaml'] : ['simple']
  },
  async run(ctx, options) {
    const { to } = options
    const from = await resolveLocation(ctx, options.from)
    await withSource(ctx, from, async (source) => {
      await source.checkDigest?.()
      // The source may itself be an export of a longer prefix. Narrow the prefix to what the source
      // covers, so that the header of this export does not claim more.
      const directory = coveredDirectory(source, options.directory)
      if ('manifest' in to) {
        const { exportManifests } = await import('./export/manifest.js')
        return exportManifests(ctx, source, { ...to.manifest, directory, from })
      }
      if ('nested' in to) {
        const { exportNested } = await import('./export/nested-yaml.js')
        if (!directory.prefix.equals(options.directory.prefix)) {
          // The file has no header that could record the narrower prefix.
          const covered = displayText(directory.prefix)
          throw new UsageError(
            `${source.name} has only the keys under ${covered}; give that prefix as the argument`,
            'failure',
          )
        }
        return exportNested(ctx, source, { directory: options.directory, ...to.nested })
      }
      const format = 'format' in to ? to.format : undefined
      if (format === 'env') {
        const { formatAssignment, readEnvVariables } = await import(
          '../../data/keyspace/export/env-variables.js'
        )
        const variables = await readEnvVariables(source, directory, {
          warn: (line) => ctx.warning(line.trimEnd()),
        })
        if (variables.length === 0) await checkHasKeys(ctx, [{ source, directory }])
        const text = variables.map(formatAssignment).join('')
        // Unlike the other formats, this one has no escapes for control characters.
        return ctx.out.write(ctx.out.isTerminal ? escapeForTerminal(text) : text)
      }
      const ranges = directoryRanges(directory)
      const batches = readRanges([source], ranges, (range) =>
        source.keyValues(range, { detail: 'values' }),
      )
      // Count the keys before reading the revision. The first response fixes the revision that all
      // reads use. Its request must be for the exported keys, because the user may have no
      // permission to read any others.
      const count = (await source.countKeys(ranges)).reduce(
        (sum, rangeCount) => sum + rangeCount,
        0,
      )
      if (count === 0) await checkHasKeys(ctx, [{ source, directory }])
      const revision = await source.revision()
      const header: StoredExportHeader = {
        tsctlExport: exportVersion,
        from: source.name,
        prefix: directory.prefix,
        separator: directory.separator,
        revision,
        count,
      }
      const rows = toExportRows(source, batches)
      if ('folder' in to) {
        const { exportToFolder } = await import('./export/folder.js')
        return exportToFolder(ctx, {
          folder: to.folder,
          prune: to.prune === true,
          from,
          directory,
          header,
          rows,
        })
      }
      await writeExport(ctx, { format: format ?? 'jsonl', header, rows })
    })
  },
})

interface ManifestFlags {
  readonly namespace: string | undefined
  readonly crd?: string | undefined
  readonly deleted: boolean
  readonly since?: Since | undefined
  readonly all: boolean
  readonly listLeftOut: boolean
  readonly fieldManagers: boolean
}

function parseManifestFlags(flags: ManifestFlags, prefix: string) {
  const { namespace, crd: definition, since, listLeftOut, fieldManagers } = flags
  const [container, otherContainer] = [
    namespace !== undefined && '--namespace',
    definition !== undefined && '--crd',
  ].filter(Boolean)
  if (otherContainer) throw new UsageError('--crd cannot be used with --namespace')
  if (flags.deleted && !container && prefix === '') {
    throw new UsageError('--deleted needs --namespace, a key or a prefix, or --crd')
  }
  if (since !== undefined && container) {
    throw new UsageError(
      `--since cannot be used with ${container}, because only the latest deletion is exported; ` +
        'for an earlier one, replace --deleted and --since with --from and a moment before it',
    )
  }
  const output = listLeftOut ? 'left-out' : fieldManagers ? 'field-managers' : 'manifests'
  const deleted = flags.deleted ? { since } : undefined
  return { namespace, definition, deleted, keepsAll: flags.all, output } as const
}

async function* toExportRows(
  source: Source,
  batches: AsyncIterable<readonly KeyValueView[]>,
): AsyncGenerator<readonly StoredExportRow[], void, undefined> {
  const ttls: LeaseTtls = new Map()
  for await (const kvs of batches) {
    const leases = kvs.map(({ lease }) => lease)
    await fetchTtls(ttls, leases, (lease) => source.ttlOf(lease))
    yield kvs.map(({ key, value }, index): StoredExportRow => {
      const id = leases[index] ?? 0n
      const lease = id === 0n ? undefined : unsignedHexId(id)
      return { key, value, lease, ttl: ttls.get(id) }
    })
  }
}
