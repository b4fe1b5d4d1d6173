// This module matches the regular expressions that `compileLinearPattern` cannot: those with
// lookaround or backreferences, and very large ones. It backtracks like the JavaScript engine, but
// counts its steps and throws when they exceed a limit. The engine itself cannot be interrupted in
// the same way in Node and in Bun.
//
// Without backreferences, the outcome from an instruction depends only on the position in the text.
// The matcher then tries each fork at most once at each position, and rarely reaches the limit.

import { SourceError } from '../sources/source.js'
import type { Assertion, AstNode, CharMatcher } from './regex-syntax.js'

/** A match in one direction continues at `next`. Registers hold positions in the text, or -1. */
type Instruction =
  | { kind: 'single'; single: CharMatcher; next: Instruction }
  | { kind: 'edge'; edge: Assertion; next: Instruction }
  /** Tries `first`, and then `second` if that fails. */
  | { kind: 'fork'; id: number; first: Instruction; second: Instruction }
  | { kind: 'look'; body: Instruction; isBehind: boolean; isNegated: boolean; next: Instruction }
  | { kind: 'reference'; groups: readonly number[]; ignoresCase: boolean; next: Instruction }
  /** Stores the position in a register. */
  | { kind: 'mark'; register: number; next: Instruction }
  /** Fails if the position is still that of the register: a repetition must consume text. */
  | { kind: 'progress'; register: number; next: Instruction }
  /** Records that a group has matched the text between the register and the position. */
  | { kind: 'capture'; group: number; register: number; next: Instruction }
  /** Forgets what groups have matched, as each round of a repetition does. */
  | { kind: 'forget'; groups: readonly number[]; next: Instruction }
  | { kind: 'end' }

/**
 * The steps that a search may take beyond `stepsPerCharacter`: about two seconds. All texts share
 * this reserve, so the time of a whole search is at most linear in their total length.
 */
const reserveStepsMax = 50_000_000
const stepsPerCharacter = 200

/** These limits bound the memory of the program, of the untried branches and of `#triedForks`. */
const instructionsMax = 500_000
const stackEntriesMax = 8_000_000
const triedBytesMax = 32 * 1024 * 1024

/**
 * Compiles `expression`, whose tree is `node`. `test()` throws SourceError at the limit of steps.
 * @throws SyntaxError if the expression is too large
 */
export function compileBacktrackingPattern(
  expression: RegExp,
  node: AstNode,
  reserveSteps = reserveStepsMax,
): { test(text: string): boolean } {
  return new Backtracker(new Program(node), expression, reserveSteps)
}

export function tooSlowError(textLength: number): SourceError {
  const problem = `the regular expression takes too long on a text of ${textLength} characters`
  const advice = 'write it without backreferences and lookarounds, or with fewer repetitions'
  return new SourceError(`${problem}; ${advice}`)
}

function childrenOf(node: AstNode): readonly AstNode[] {
  if ('parts' in node) return node.parts
  return 'part' in node ? [node.part] : []
}

export const descendantsOf = (node: AstNode): AstNode[] => [
  node,
  ...childrenOf(node).flatMap(descendantsOf),
]

const groupsIn = (node: AstNode): number[] =>
  descendantsOf(node).flatMap((part) => (part.kind === 'group' ? [part.index] : []))

/** The registers 2n and 2n + 1 hold the start and the end of group n. The others follow them. */
class Program {
  readonly start: Instruction
  readonly hasReferences: boolean
  registerCount: number
  forkCount = 0
  #instructionCount = 0

  constructor(node: AstNode) {
    this.hasReferences = descendantsOf(node).some(({ kind }) => kind === 'reference')
    this.registerCount = 2 * (groupsIn(node).length + 1)
    this.start = this.#compile(node, { kind: 'end' }, { isBackward: false })
  }

  #compile(node: AstNode, next: Instruction, direction: { isBackward: boolean }): Instruction {
    if (++this.#instructionCount > instructionsMax) {
      throw new SyntaxError('the expression is too large; use smaller counts in {…}')
    }
    switch (node.kind) {
      case 'single':
      case 'edge':
      case 'reference':
        return { ...node, next }
      case 'sequence':
        return (direction.isBackward ? node.parts : node.parts.toReversed()).reduce(
          (following, part) => this.#compile(part, following, direction),
          next,
        )
      case 'choice':
        return node.parts
          .map((part) => this.#compile(part, next, direction))
          .reduceRight((second, first) => this.#fork(first, second))
      case 'look': {
        const { part, isBehind, isNegated } = node
        const body = this.#compile(part, { kind: 'end' }, { isBackward: isBehind })
        return { kind: 'look', body, isBehind, isNegated, next }
      }
      case 'group': {
        if (!this.hasReferences) return this.#compile(node.part, next, direction)
        const register = this.registerCount++
        const capture: Instruction = { kind: 'capture', group: node.index, register, next }
        return { kind: 'mark', register, next: this.#compile(node.part, capture, direction) }
      }
      case 'repeat':
        return this.#compileRepeat(node, next, direction)
    }
  }

  #compileRepeat(
    { part, min, max, isLazy }: Extract<AstNode, { kind: 'repeat' }>,
    next: Instruction,
    direction: { isBackward: boolean },
  ): Instruction {
    const groups = this.hasReferences ? groupsIn(part) : []
    const register = this.registerCount++
    const round = (following: Instruction): Instruction => {
      const body = this.#compile(part, following, direction)
      return groups.length === 0 ? body : { kind: 'forget', groups, next: body }
    }
    const optionalRound = (following: Instruction): Instruction =>
      part.kind === 'single'
        ? round(following)
        : { kind: 'mark', register, next: round({ kind: 'progress', register, next: following }) }
    const roundBranch = isLazy ? 'second' : 'first'
    let start = next
    const optionalCount = max === Infinity ? 1 : max - min
    for (let count = 0; count < optionalCount; count++) {
      const fork = this.#fork(next, next)
      fork[roundBranch] = optionalRound(max === Infinity ? fork : start)
      start = fork
    }
    for (let count = 0; count < min; count++) start = round(start)
    return start
  }

  #fork(first: Instruction, second: Instruction): Extract<Instruction, { kind: 'fork' }> {
    return { kind: 'fork', id: this.forkCount++, first, second }
  }
}

/** The branches that remain to be tried, and the register values to restore on the way to them. */
interface BacktrackStack {
  /** An instruction to resume at, or the number of a register. */
  readonly targets: (Instruction | number)[]
  /** The position to resume at, or the register's former value. */
  readonly values: number[]
}

class Backtracker {
  readonly #program: Program
  readonly #expression: RegExp
  readonly #wordPattern: RegExp
  readonly #sameLettersPattern: RegExp
  readonly #reserveSteps: number
  readonly #registers: Int32Array
  #remainingSteps: number
  #characters: ArrayLike<string> = ''
  /** One bit for each fork and position, or undefined if forks cannot be skipped for this text. */
  #triedForks: Uint8Array | undefined

  constructor(program: Program, expression: RegExp, reserveSteps: number) {
    this.#program = program
    this.#expression = expression
    this.#wordPattern = new RegExp('^\\w$', expression.flags)
    this.#sameLettersPattern = new RegExp('^(.)\\1$', expression.unicode ? 'isu' : 'is')
    this.#reserveSteps = reserveSteps
    this.#remainingSteps = reserveSteps
    this.#registers = new Int32Array(program.registerCount)
  }

  test(text: string): boolean {
    const { start, forkCount, hasReferences } = this.#program
    this.#characters = this.#expression.unicode && /[\ud800-\udfff]/.test(text) ? [...text] : text
    const positionCount = this.#characters.length + 1
    this.#remainingSteps =
      Math.min(this.#remainingSteps, this.#reserveSteps) + stepsPerCharacter * positionCount
    const triedBytes = Math.ceil((forkCount * positionCount) / 8)
    const skipsForks = !hasReferences && triedBytes <= triedBytesMax
    this.#triedForks = skipsForks ? new Uint8Array(triedBytes) : undefined
    this.#registers.fill(-1)
    const stack: BacktrackStack = { targets: [], values: [] }
    for (let position = 0; position < positionCount; position++) {
      if (this.#run(start, { from: position, step: 1, stack })) return true
    }
    return false
  }

  /**
   * Returns whether `start` leads to an 'end'. `step` is -1 in a lookbehind. The bits that this run
   * sets in `#triedForks` are appended to `triedBits`.
   */
  #run(
    start: Instruction,
    options: { from: number; step: 1 | -1; stack: BacktrackStack; triedBits?: number[] },
  ): boolean {
    const { step, stack, triedBits } = options
    let current: Instruction | undefined = start
    let position = options.from
    for (;;) {
      this.#countStep()
      if (current === undefined) {
        const target = stack.targets.pop()
        const value = stack.values.pop()
        if (target === undefined || value === undefined) return false
        if (typeof target === 'number') this.#registers[target] = value
        else {
          current = target
          position = value
        }
      } else if (current.kind === 'single') {
        const character = this.#characters[step === 1 ? position : position - 1]
        current = character !== undefined && current.single(character) ? current.next : undefined
        position += step
      } else if (current.kind === 'fork') {
        const isNew = this.#markTried(current.id, position, triedBits)
        if (isNew) this.#push(stack, current.second, position)
        current = isNew ? current.first : undefined
      } else if (current.kind === 'reference') {
        const length = this.#matchReference(current, position, step)
        current = length === undefined ? undefined : current.next
        position += step * (length ?? 0)
      } else if (current.kind === 'end') return true
      else current = this.#executeInPlace(current, position, stack) ? current.next : undefined
    }
  }

  /** Executes an instruction that consumes no text, and returns whether the match continues. */
  #executeInPlace(
    instruction: Exclude<Instruction, { kind: 'single' | 'fork' | 'reference' | 'end' }>,
    position: number,
    stack: BacktrackStack,
  ): boolean {
    switch (instruction.kind) {
      case 'edge':
        return this.#holds(instruction.edge, position)
      case 'look':
        return this.#lookAround(instruction, position, stack)
      case 'progress':
        // `#triedForks` ends an empty loop by itself, and must not depend on registers.
        return this.#triedForks !== undefined || this.#registers[instruction.register] !== position
      case 'mark':
        this.#setRegister(stack, instruction.register, position)
        return true
      case 'capture': {
        const otherEnd = this.#registers[instruction.register] ?? position
        this.#setRegister(stack, 2 * instruction.group, Math.min(otherEnd, position))
        this.#setRegister(stack, 2 * instruction.group + 1, Math.max(otherEnd, position))
        return true
      }
      case 'forget':
        for (const group of instruction.groups) this.#setRegister(stack, 2 * group, -1)
        return true
    }
  }

  #lookAround(
    { body, isBehind, isNegated }: Extract<Instruction, { kind: 'look' }>,
    position: number,
    outerStack: BacktrackStack,
  ): boolean {
    const stack: BacktrackStack = { targets: [], values: [] }
    const triedBits: number[] = []
    if (!this.#run(body, { from: position, step: isBehind ? -1 : 1, stack, triedBits })) {
      return isNegated
    }
    // Only forks that have failed may be skipped later, and some of these led to the match.
    const triedForks = this.#triedForks
    if (triedForks !== undefined) {
      for (const bit of triedBits)
        triedForks[bit >> 3] = (triedForks[bit >> 3] ?? 0) & ~(1 << (bit & 7))
    }
    // A lookaround is never re-entered, but backtracking past it must restore its registers.
    for (const [index, target] of stack.targets.entries()) {
      if (typeof target === 'number') this.#push(outerStack, target, stack.values[index] ?? -1)
    }
    return !isNegated
  }

  /** Returns the length of the text that the backreference matches, or undefined if it fails. */
  #matchReference(
    { groups, ignoresCase }: Extract<Instruction, { kind: 'reference' }>,
    position: number,
    step: 1 | -1,
  ): number | undefined {
    const group = groups.find((candidate) => this.#registers[2 * candidate] !== -1)
    if (group === undefined) return 0
    const groupStart = this.#registers[2 * group] ?? 0
    const length = (this.#registers[2 * group + 1] ?? 0) - groupStart
    const start = step === 1 ? position : position - length
    for (let offset = 0; offset < length; offset++) {
      this.#countStep()
      const expected = this.#characters[groupStart + offset]
      const actual = this.#characters[start + offset]
      if (actual === expected) continue
      if (actual === undefined || !ignoresCase) return undefined
      if (!this.#sameLettersPattern.test(`${expected}${actual}`)) return undefined
    }
    return length
  }

  #holds(edge: Assertion, position: number): boolean {
    const before = this.#characters[position - 1]
    const after = this.#characters[position]
    if (edge === '^') return this.#isLineEnd(before)
    if (edge === '$') return this.#isLineEnd(after)
    const isBoundary = this.#wordPattern.test(before ?? '') !== this.#wordPattern.test(after ?? '')
    return isBoundary === (edge === 'b')
  }

  #isLineEnd(character: string | undefined): boolean {
    if (character === undefined) return true
    return this.#expression.multiline && '\n\r\u2028\u2029'.includes(character)
  }

  /** Records that a fork is tried at a position. Returns false if it has been tried before. */
  #markTried(forkId: number, position: number, triedBits: number[] | undefined): boolean {
    const triedForks = this.#triedForks
    if (triedForks === undefined) return true
    const bit = position * this.#program.forkCount + forkId
    const byte = triedForks[bit >> 3] ?? 0
    const mask = 1 << (bit & 7)
    if ((byte & mask) !== 0) return false
    triedForks[bit >> 3] = byte | mask
    triedBits?.push(bit)
    return true
  }

  #setRegister(stack: BacktrackStack, register: number, value: number): void {
    this.#push(stack, register, this.#registers[register] ?? -1)
    this.#registers[register] = value
  }

  #push({ targets, values }: BacktrackStack, target: Instruction | number, value: number): void {
    if (targets.push(target) > stackEntriesMax) throw tooSlowError(this.#characters.length)
    values.push(value)
  }

  #countStep(): void {
    if (--this.#remainingSteps < 0) throw tooSlowError(this.#characters.length)
  }
}
