// `UndoSummary` collects the commands that undo the changes of a session, for printing when the UI
// ends. A change that the user has already undone in the UI needs no such command.

/** A write, as the planner reports it once its old values are saved. */
export interface UndoableWrite {
  readonly id: number
  readonly title: string
  /** The command that undoes the write. */
  readonly command: string
  /** The ID of the earlier write that this one has undone completely, if any. */
  readonly undoneId: number | undefined
}

export const formatUndoHint = ({ title, command }: UndoableWrite): string =>
  `${title}\n  undo: ${command}\n`

export class UndoSummary {
  /** The latest write of each change, and whether that write has left the change in effect. */
  readonly #changes = new Map<number, UndoableWrite & { isInEffect: boolean }>()

  add(write: UndoableWrite): void {
    const undone = write.undoneId === undefined ? undefined : this.#changes.get(write.undoneId)
    if (undone !== undefined) this.#changes.delete(undone.id)
    const { title } = undone ?? write
    this.#changes.set(write.id, { ...write, title, isInEffect: undone?.isInEffect !== true })
  }

  /** Returns a labeled command for each change that is still in effect, oldest first. */
  hints(): string[] {
    return [...this.#changes.values()].filter(({ isInEffect }) => isInEffect).map(formatUndoHint)
  }
}
