// `TxnInput` reads the sections of a transaction from standard input, and notices text after them.
import { waitAtMost } from '../../../platform/time/pause.js'
import { type CommandContext, CommandError } from '../../command.js'
import { readLines } from '../../command-line/arguments/input-lines.js'
import { goWhitespaceClass } from './compare.js'

/** A program may keep the pipe open until it has the result, so the end is not awaited for long. */
const restTimeoutMs = 1000

const surroundingWhitespace = new RegExp(`^${goWhitespaceClass}+|${goWhitespaceClass}+$`, 'gu')

export class TxnInput {
  /** The number of the line that was read last. */
  lineNumber = 0
  readonly #ctx: CommandContext
  readonly #lines: AsyncIterator<string>
  /** It is set once the last section has ended. */
  #restDeadline: number | undefined

  /** `notice` is printed if the input is a terminal. */
  constructor(ctx: CommandContext, notice: string | undefined) {
    this.#ctx = ctx
    this.#lines = readLines(this.#readChunks(notice), { allowsAnyLength: ctx.isDropIn })
  }

  /** Parses each line up to the next empty line. */
  async readSection<T>(parseLine: (line: string) => T | Promise<T>): Promise<T[]> {
    const items: T[] = []
    for (let line = await this.#readLine(); line !== ''; line = await this.#readLine()) {
      if (line === undefined) {
        const hint =
          'nothing was sent: the input needs three sections (comparisons, success requests, ' +
          'failure requests), each ended by an empty line'
        throw new CommandError('EOF', { code: 'invalidInput', hint })
      }
      items.push(await parseLine(line))
    }
    return items
  }

  /** Returns whether text follows the last section, as it does after a surplus empty line. */
  async hasRest(): Promise<boolean> {
    this.#restDeadline = this.#ctx.clock.now() + restTimeoutMs
    let line = await this.#readLine()
    while (line === '') line = await this.#readLine()
    return line !== undefined
  }

  async #readLine(): Promise<string | undefined> {
    this.lineNumber++
    const next = await this.#lines.next()
    return next.done ? undefined : next.value.replace(surroundingWhitespace, '')
  }

  /** On a terminal, and as in etcdctl, nothing more is read after the last section. */
  async *#readChunks(notice: string | undefined): AsyncGenerator<Uint8Array> {
    const { clock, isDropIn, input } = this.#ctx
    // This also opens the input as a stream, whose pending read does not keep the process alive.
    const readsRest = !isDropIn && !input.stream().isTTY
    const chunks = input.chunks(notice)[Symbol.asyncIterator]()
    for (;;) {
      const ms = this.#restDeadline && this.#restDeadline - clock.now()
      if (ms !== undefined && (!readsRest || ms <= 0)) break
      const next = await waitAtMost(chunks.next(), { clock, ms })
      if (next === undefined || next.done) break
      yield next.value
    }
    // The last line of the rest counts even without a line end.
    if (this.#restDeadline !== undefined) yield Buffer.from('\n')
  }
}
