// `etcdutl migrate` sets the storage version of a stopped member so that another version of etcd
// can start on its data. It is available only when the program is invoked as `etcdutl`, because
// etcdctl once had a different command with this name.

import { createEtcdutlLog } from '../../data/snapshot/etcdutl-log.js'
import { type MigrateOptions, migrateMember } from '../../data/snapshot/member/migrate.js'
import { defineCommand, etcdutl, UsageError } from '../command.js'
import { parseDecimalInt64, ValueError } from '../command-line/arguments/flag-values.js'
import {
  checkRequiredFlags,
  declareDataDirFlag,
  type OfflineFlags,
  parseOfflineOptions,
  withStoppedMember,
} from './defrag/offline.js'

export const migrateCommand = defineCommand({
  origin: etcdutl('data-dir', 'target-version', 'force'),
  declareArgs: (command) =>
    declareDataDirFlag(command)
      .option('--target-version <string>', 'target etcd version: 3.5, 3.6 or 3.7', '')
      .option('--force', 'set the version even if the data may be incompatible', false),
  options(flags: OfflineFlags & { targetVersion: string; force: boolean }) {
    const { dataDir, targetVersion, force } = flags
    checkRequiredFlags({ 'data-dir': dataDir, 'target-version': targetVersion })
    return { ...parseOfflineOptions(flags), target: parseTargetVersion(targetVersion), force }
  },
  async run(ctx, { dataDir, timeoutMs = 0, target, force }) {
    const migration = await withStoppedMember(ctx, { dataDir, timeoutMs }, (deps) =>
      migrateMember(dataDir, { target, force }, deps),
    )
    const version = `${target.major}.${target.minor}`
    const log = createEtcdutlLog(ctx)
    if (migration === 'done') {
      log?.info('updated storage version', { 'new-storage-version': `${version}.0` })
    } else {
      const message = migration === 'forced' ? 'forcefully set storage version' : upToDateMessage
      log?.info(message, { 'storage-version': version })
    }
  },
})

function parseTargetVersion(text: string): MigrateOptions['target'] {
  const [first = '', second, ...rest] = text.split('.')
  if (second === undefined || rest.length > 0) {
    throw new UsageError(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`)
  }
  const major = parseVersionPart(first)
  const minor = parseVersionPart(second)
  if (major < 3 || (major === 3 && minor < 5)) {
    throw new UsageError(`target version "${major}.${minor}" not supported. Minimal "3.5"`)
  }
  return { major, minor }
}

function parseVersionPart(text: string): number {
  try {
    return Number(parseDecimalInt64(text))
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(`failed to parse target version: ${error.message}`)
  }
}

const upToDateMessage = 'storage version up-to-date'
