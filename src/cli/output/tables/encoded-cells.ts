// `EncodedCells` holds the cells of one column as UTF-8, each with its width. Most keys and values
// then get from a response to the output without becoming strings, which would double the time that
// a large table takes.
import { OutputBuffer } from '../output-buffer.js'

/** The cells are kept in blocks, because one growing buffer would be copied again and again. */
const cellsPerBlock = 1024

interface Block {
  readonly bytes: Buffer
  /** For each cell, the offset of its end in `bytes`, and then its width. */
  readonly sizes: readonly number[]
}

/** The width that stands for a cell of several lines. */
export const multilineWidth = -1

export class EncodedCells {
  readonly #widthOf: (line: string) => number
  readonly #blocks: Block[] = []
  readonly #openBytes = new OutputBuffer({ hex: false })
  #openSizes: number[] = []
  #maxWidth = 0

  constructor(widthOf: (line: string) => number, texts: readonly string[] = []) {
    this.#widthOf = widthOf
    for (const text of texts) this.addText(text)
  }

  /** The width of the widest line. */
  get maxWidth(): number {
    return this.#maxWidth
  }

  get count(): number {
    return this.#blocks.length * cellsPerBlock + this.#openSizes.length / 2
  }

  /** Adds a cell of printable ASCII. */
  addAscii(cell: string): void {
    this.#openBytes.ascii(cell)
    this.#endCell(cell.length)
  }

  /** Adds a cell of one line, whose width is known. */
  addBytes(cell: Uint8Array, width: number): void {
    this.#openBytes.bytes(cell)
    this.#endCell(width)
  }

  addText(text: string): void {
    this.#openBytes.rendered(text)
    if (text.includes('\n')) {
      for (const line of text.split('\n'))
        this.#maxWidth = Math.max(this.#maxWidth, this.#widthOf(line))
      this.#endCell(multilineWidth)
    } else this.#endCell(this.#widthOf(text))
  }

  /** Returns a cursor before the first cell. It is valid until a cell is added. */
  cursor(): CellCursor {
    const openBlock = { bytes: this.#openBytes.finish(), sizes: this.#openSizes }
    return new CellCursor([...this.#blocks, openBlock])
  }

  texts(): string[] {
    const cursor = this.cursor()
    return Array.from({ length: this.count }, () => cursor.advance().text())
  }

  #endCell(width: number): void {
    if (width > this.#maxWidth) this.#maxWidth = width
    this.#openSizes.push(this.#openBytes.sizeBytes)
    if (this.#openSizes.push(width) < 2 * cellsPerBlock) return
    this.#blocks.push({ bytes: Buffer.from(this.#openBytes.take()), sizes: this.#openSizes })
    this.#openSizes = []
  }
}

export class CellCursor {
  readonly #laterBlocks: Block[]
  #block: Block = { bytes: Buffer.alloc(0), sizes: [] }
  #index = 0
  #from = 0
  #to = 0
  #width = 0

  constructor(blocks: Block[]) {
    this.#laterBlocks = blocks
  }

  /** The width of the current cell, or `multilineWidth`. */
  get width(): number {
    return this.#width
  }

  /** Moves to the next cell, which must exist. */
  advance(): this {
    if (this.#index === this.#block.sizes.length) {
      this.#block = this.#laterBlocks.shift() ?? this.#block
      this.#index = this.#to = 0
    }
    const { sizes } = this.#block
    this.#from = this.#to
    this.#to = sizes[this.#index++] ?? 0
    this.#width = sizes[this.#index++] ?? 0
    return this
  }

  text(): string {
    return this.#block.bytes.toString('utf8', this.#from, this.#to)
  }

  writeTo(out: OutputBuffer): void {
    out.range(this.#block.bytes, this.#from, this.#to)
  }
}
