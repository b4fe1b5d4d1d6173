// These tests check which undo commands the terminal UI prints when it ends.
import { expect, test } from 'vitest'
import { UndoSummary } from '../../../../../src/cli/ui/model/editing/undo-summary.js'

test('omits a change that was undone, and lists it again once the undo was undone', () => {
  const summary = new UndoSummary()
  const add = (id: number, title: string, undoneId?: number): void =>
    summary.add({ id, title, command: `rollback ${id}`, undoneId })
  add(1, 'Delete a')
  add(2, 'Change b')
  add(3, 'Undo: Delete a', 1)
  expect(summary.hints()).toEqual(['Change b\n  undo: rollback 2\n'])
  add(4, 'Undo: Undo: Delete a', 3)
  expect(summary.hints()[1]).toBe('Delete a\n  undo: rollback 4\n')
})
