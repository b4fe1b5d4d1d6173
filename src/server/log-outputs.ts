// This module writes each line of the server's log to all configured outputs, which are standard
// streams and files.
import { LogFile, type LogFileOptions } from '../platform/log-file.js'
import { formatSystemError } from '../platform/system-error.js'
import { ConfigError } from './config.js'

interface LogOutputsDeps extends LogFileOptions {
  /** The functions that write a line to stdout or stderr. */
  streams: readonly ((line: string) => void)[]
  files: readonly string[]
}

/**
 * Opens the log files and returns a writer for all outputs.
 * @throws ConfigError with etcd's text if a file cannot be opened
 */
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
