// `StandardInput` reads data and the responses to prompts for one run of a command. It opens the
// stream only when it is needed, because that takes time.

import { isTsctl } from './appearance.js'
import type { Io, OutputState } from './io.js'

type Notify = OutputState['notify']
type WritePrompt = (text: string) => Promise<void>

export class StandardInput {
  readonly #io: Io
  readonly #notify: Notify
  #isStreamOpen = false

  constructor(io: Io, notify: Notify) {
    this.#io = io
    this.#notify = notify
  }

  stream(): Io['stdin'] {
    this.#isStreamOpen = true
    return this.#io.stdin
  }

  /** Prints `notice` if the user has to type the input, because the command would look hung. */
  chunks(notice: string | undefined): AsyncIterable<Uint8Array> {
    // An open stream may have buffered input, which the faster `Io.input` would miss.
    const direct = this.#isStreamOpen ? undefined : this.#io.input?.()
    if (direct !== undefined) return direct
    const stream = this.stream()
    if (notice !== undefined && stream.isTTY && this.#io.stderr.isTTY && isTsctl(this.#io))
      this.#notify({ kind: 'hint', text: notice })
    return stream
  }

  async readAll(notice: string): Promise<Buffer> {
    const chunks: Buffer[] = []
    for await (const chunk of this.chunks(notice)) chunks.push(Buffer.from(chunk))
    return Buffer.concat(chunks)
  }

  async promptPassword(prompt: string | undefined, write: WritePrompt): Promise<string> {
    const { promptPassword } = await import('../terminal/prompt.js')
    const { onInterrupt } = this.#io
    const warn = (text: string): void => this.#notify({ kind: 'warning', text })
    return promptPassword(prompt, { stdin: this.stream(), write, onInterrupt, warn })
  }

  async confirm(question: string, write: WritePrompt): Promise<boolean> {
    const { promptYesNo } = await import('../terminal/prompt.js')
    const { onInterrupt } = this.#io
    return promptYesNo(question, { stdin: this.stream(), write, onInterrupt })
  }

  close(): void {
    if (this.#isStreamOpen) this.#io.stdin.destroy()
  }
}
