// This module creates a pipe or a socket that is full, and whose reader never reads, like that of a
// log shipper that hangs.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'

export const stalledOutputKinds = ['pipe', 'socket'] as const

export interface StalledOutput extends Disposable {
  /** The descriptor for the `stdio` of a child. Starting the child switches it to blocking mode. */
  readonly descriptor: number
}

/** Returns whether writes wait for the reader. Otherwise those of other programs would fail. */
export function isBlocking({ descriptor }: StalledOutput): boolean {
  const info = fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8')
  const [, flags] = /^flags:\s*(\d+)/m.exec(info) ?? []
  return flags !== undefined && (Number.parseInt(flags, 8) & fs.constants.O_NONBLOCK) === 0
}

/** `path` must not exist. It becomes a FIFO or a Unix socket. */
export async function openStalledOutput(
  kind: (typeof stalledOutputKinds)[number],
  path: string,
): Promise<StalledOutput> {
  const output = kind === 'pipe' ? openPipe(path) : await openSocket(path)
  for (const size of [4096, 1]) {
    try {
      for (;;) fs.writeSync(output.descriptor, Buffer.alloc(size))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
    }
  }
  return output
}

function openPipe(path: string): StalledOutput {
  execFileSync('mkfifo', [path])
  const { O_RDONLY, O_WRONLY, O_NONBLOCK } = fs.constants
  const reader = fs.openSync(path, O_RDONLY | O_NONBLOCK)
  const descriptor = fs.openSync(path, O_WRONLY | O_NONBLOCK)
  return {
    descriptor,
    [Symbol.dispose]() {
      fs.closeSync(descriptor)
      fs.closeSync(reader)
    },
  }
}

async function openSocket(path: string): Promise<StalledOutput> {
  const server = net.createServer({ pauseOnConnect: true }).listen(path)
  // The socket must not read either, because a read would block once the mode has changed.
  const writer = net.connect(path).pause()
  const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')])
  server.close()
  return {
    descriptor: Reflect.get(writer, '_handle').fd,
    [Symbol.dispose]() {
      writer.destroy()
      reader.destroy()
    },
  }
}
