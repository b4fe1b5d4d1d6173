// `StandardInput` reads data and the responses to prompts for one run of a command. It opens the
// stream only when it is needed, because that takes time.

import type { Io } from './io.js'

type WritePrompt = (text: string) => Promise<void>

export class StandardInput {
  readonly #io: Io
  #isStreamOpen = false

  constructor(io: Io) {
    this.#io = io
  }

  stream(): Io['stdin'] {
    this.#isStreamOpen = true
    return this.#io.stdin
  }

  /** An open stream may have buffered input, which the faster `Io.input` would miss. */
  chunks(): AsyncIterable<Uint8Array> {
    return (this.#isStreamOpen ? undefined : this.#io.input?.()) ?? this.stream()
  }

  async readAll(): Promise<Buffer> {
    const chunks: Buffer[] = []
    for await (const chunk of this.chunks()) chunks.push(Buffer.from(chunk))
    return Buffer.concat(chunks)
  }

  async promptPassword(prompt: string | undefined, write: WritePrompt): Promise<string> {
    const { promptPassword } = await import('../terminal/prompt.js')
    const { onInterrupt } = this.#io
    return promptPassword(prompt, { stdin: this.stream(), write, onInterrupt })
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
