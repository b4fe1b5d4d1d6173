// This module builds the fields of a member's first log line, which lists the effective
// configuration including defaults. Names and formats match etcd's, because users and programs
// compare members by that line.
import { availableParallelism, cpus } from 'node:os'
import type { Files } from '../platform/files/files.js'
import type { LogFields, LogValue } from '../platform/log.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { etcdVersion, tsctlVersion } from '../protocol/etcd/version.js'
import { parseSegmentName } from '../storage/wal/segment.js'
import { defaultQuotaBytes } from './config.js'
import type { Setting } from './setting.js'
import { type ServerConfig, settings } from './settings.js'

export async function effectiveConfigLogFields(
  config: ServerConfig,
  files: Files,
): Promise<LogFields> {
  const { dataDir = '', walDir = '' } = config
  const memberDir = dataDir === '' ? '' : `${dataDir}/member`
  return {
    ...hostFields(),
    'member-initialized': await hasWal(walDir || `${memberDir}/wal`, files),
    'wal-dir-dedicated': walDir,
    'member-dir': memberDir,
    ...Object.fromEntries(Object.entries(settings).flatMap(toLogEntries(config))),
    'quota-backend-bytes': config.quotaBackendBytes || defaultQuotaBytes,
    // etcd logs this value if its v2 API cannot be read. tsctl's server never serves v2 reads.
    'v2-deprecation': 'write-only',
  }
}

function hostFields(): LogFields {
  const { version, platform, arch } = process
  return {
    'etcd-version': etcdVersion,
    'tsctl-version': tsctlVersion,
    'node-version': version,
    'go-os': platform,
    'go-arch': arch === 'x64' ? 'amd64' : arch,
    'max-cpu-set': availableParallelism(),
    'max-cpu-available': cpus().length,
  }
}

const toLogEntries =
  (config: ServerConfig) =>
  ([name, { flag, kind, log }]: [string, Setting]): [string, LogValue][] => {
    if (log === undefined) return []
    // The cast is safe, because every setting that has `log` set in the `settings` table holds a
    // `LogValue`.
    const value = config[name as keyof ServerConfig] as LogValue
    return [[log === true ? flag : log, formatSettingValue(kind, value, config) ?? '']]
  }

function formatSettingValue(
  kind: Setting['kind'],
  value: LogValue,
  config: ServerConfig,
): LogValue {
  if (kind === 'retention' && config.autoCompactionMode === 'revision') return String(value)
  const isDuration = kind === 'ms' || kind === 'duration' || kind === 'retention'
  return isDuration ? formatMilliseconds(Number(value)) : value
}

/**
 * Returns whether `walDir` contains a WAL segment. Read errors are ignored, because the startup
 * reports them shortly afterwards.
 */
async function hasWal(walDir: string, files: Files): Promise<boolean> {
  const names = await files.list(walDir).catch(() => [])
  return names.some((name) => parseSegmentName(name) !== undefined)
}
