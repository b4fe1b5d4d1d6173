// migrate: sets the storage version of a member that does not run, so that another version of etcd
// starts on its data. Under the name etcdutl only: etcdctl once had another command of this name.

import { type MigrateOptions, migrateMember } from '../../data/snapshot/migrate.js'
import { toolLog } from '../../data/snapshot/tool-log.js'
import { defineCommand, UsageError } from '../framework/context.js'
import { decimal, ValueError } from '../framework/values.js'
import {
  atStoppedMember,
  checkRequired,
  type OfflineFlags,
  offlineOptions,
  withDataDir,
} from './defrag/offline.js'

export const migrateCommand = defineCommand({
  words: (command) =>
    withDataDir(command)
      .option('--target-version <string>', 'version of etcd to prepare for: 3.5, 3.6 or 3.7', '')
      .option('--force', 'set the version even if that etcd may not read the data', false),
  options(flags: OfflineFlags & { targetVersion: string; force: boolean }) {
    const { dataDir, targetVersion, force } = flags
    checkRequired({ 'data-dir': dataDir, 'target-version': targetVersion })
    return { ...offlineOptions(flags), target: versionOf(targetVersion), force }
  },
  async run(ctx, { dataDir, timeoutMs = 0, target, force }) {
    const migration = await atStoppedMember(ctx, { dataDir, timeoutMs }, (parts) =>
      migrateMember(dataDir, { target, force }, parts),
    )
    const version = `${target.major}.${target.minor}`
    const log = toolLog(ctx)
    if (migration === 'done') {
      log?.info('updated storage version', { 'new-storage-version': `${version}.0` })
    } else {
      const said = migration === 'forced' ? 'forcefully set storage version' : upToDate
      log?.info(said, { 'storage-version': version })
    }
  },
})

function versionOf(text: string): MigrateOptions['target'] {
  const [first = '', second, ...rest] = text.split('.')
  if (second === undefined || rest.length > 0) {
    throw new UsageError(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`)
  }
  const major = number(first)
  const minor = number(second)
  if (major < 3 || (major === 3 && minor < 5)) {
    throw new UsageError(`target version "${major}.${minor}" not supported. Minimal "3.5"`)
  }
  return { major, minor }
}

function number(text: string): number {
  try {
    return Number(decimal(text))
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(`failed to parse target version: ${error.message}`)
  }
}

const upToDate = 'storage version up-to-date'
