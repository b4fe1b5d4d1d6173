// log-outputs.ts: where the lines of a server's log go: standard streams and files, to all of them.
import { LogFile, type LogFileOptions } from '../platform/log-file.js'
import { formatSystemError } from '../platform/system-error.js'
import { ConfigError } from './config.js'

interface LogOutputsDeps extends LogFileOptions {
  /** Standard streams. */
  streams: readonly ((line: string) => void)[]
  files: readonly string[]
}

/** @throws ConfigError with etcd's text for a file that cannot be opened */
export function openLogOutputs({ streams, files, ...deps }: LogOutputsDeps) {
  const logFiles = files.map((file) => {
    try {
      return new LogFile(file, deps)
    } catch (error) {
      const reason = formatSystemError('open', file, error)
      throw new ConfigError(`open sink "${file}": ${reason}`, { cause: error })
    }
  })
  return {
    write(line: string): void {
      for (const write of streams) write(line)
      for (const file of logFiles) file.write(line)
    },
    async close(): Promise<void> {
      await Promise.all(logFiles.map((file) => file.close()))
    },
  }
}
