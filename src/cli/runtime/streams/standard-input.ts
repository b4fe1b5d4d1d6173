// `StandardInput` is `ctx.input`: it reads data and the responses to prompts for one run of a
// command. It opens the stream only when it is needed, because that takes time.

import type { Audience } from '../../output/audience.js'
import type { Io, OutputState } from './io.js'

interface StandardInputDeps {
  readonly output: OutputState
  readonly audience: Audience
  readonly isTsctlOnly: boolean | undefined
}

export type CommandInput = Omit<StandardInput, 'close'>

export class StandardInput {
  /** A command that takes over the terminal sets this hook, which releases it for `prompt`. */
  withTerminalReleased = <T>(prompt: () => Promise<T>): Promise<T> => prompt()
  readonly #io: Io
  readonly #deps: StandardInputDeps
  #isStreamOpen = false

  constructor(io: Io, deps: StandardInputDeps) {
    this.#io = io
    this.#deps = deps
  }

  /** For commands that also prompt or read single keystrokes. */
  stream(): Io['stdin'] {
    this.#isStreamOpen = true
    return this.#io.stdin
  }

  /**
   * The standard input of a child command. Reading a piped password also reads ahead, so the child
   * would get an arbitrary part of the rest.
   */
  get forChild(): 'inherit' | 'ignore' {
    return this.#isStreamOpen && !this.#io.stdin.isTTY ? 'ignore' : 'inherit'
  }

  /** Prints `notice` if the user has to type the input, because the command would look hung. */
  chunks(notice?: string): AsyncIterable<Uint8Array> {
    // An open stream may have buffered input, which the faster `Io.input` would miss.
    const direct = this.#isStreamOpen ? undefined : this.#io.input?.()
    if (direct !== undefined) return direct
    const stream = this.stream()
    if (notice !== undefined && stream.isTTY && this.#deps.audience.gets('remedy'))
      this.#deps.output.notify({ kind: 'hint', text: notice })
    return stream
  }

  /** Returns the chunks for a command that reads until the end of the input. */
  allChunks(): AsyncIterable<Uint8Array> {
    return this.chunks('reading standard input until Ctrl-D')
  }

  async readAll(): Promise<Buffer> {
    const chunks: Buffer[] = []
    for await (const chunk of this.allChunks()) chunks.push(Buffer.from(chunk))
    return Buffer.concat(chunks)
  }

  /** Reads one line without echo and trims it. Without `prompt`, nothing is written. */
  readonly promptPassword = (prompt?: string): Promise<string> =>
    this.withTerminalReleased(async () => {
      const { promptPassword } = await import('./prompt.js')
      const { onInterrupt } = this.#io
      const { output, isTsctlOnly } = this.#deps
      // Only etcdctl's commands prompt on standard output, where the prompt mixes with the data. A
      // pager would show it too late, and consume the password that the user types.
      const write = isTsctlOnly || output.isPaged ? this.#writeToStderr : output.writer.write
      const warn = (text: string): void => output.notify({ kind: 'warning', text })
      return promptPassword(prompt, { stdin: this.stream(), write, onInterrupt, warn })
    })

  /** Prompts for yes or no on standard error. */
  async confirm(question: string): Promise<boolean> {
    const { promptYesNo } = await import('./prompt.js')
    const { onInterrupt } = this.#io
    return promptYesNo(question, { stdin: this.stream(), write: this.#writeToStderr, onInterrupt })
  }

  readonly #writeToStderr = async (text: string) => this.#deps.output.writeStderr(text)

  close(): void {
    if (this.#isStreamOpen) this.#io.stdin.destroy()
  }
}
