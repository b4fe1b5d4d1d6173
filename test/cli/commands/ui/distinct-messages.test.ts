// Tests how `browse` and `ui` hold back and deduplicate what they print on standard error.
import { expect, test } from 'vitest'
import type { CommandContext } from '../../../../src/cli/command.js'
import { withDistinctMessages } from '../../../../src/cli/commands/ui/distinct-messages.js'

test.each(['writeStderr', 'warning', 'hint'] as const)(
  '%s prints once, when scheduled',
  (method) => {
    const printed: unknown[] = []
    const ctx: Partial<CommandContext> = { [method]: (...args: unknown[]) => printed.push(args) }
    const prints: (() => void)[] = []
    const distinct = withDistinctMessages(ctx as CommandContext, (print) => prints.push(print))
    for (const command of ['a', 'b', 'a']) distinct[method]('text', command)
    expect(printed).toEqual([])
    for (const print of prints) print()
    expect(printed).toEqual([
      ['text', 'a'],
      ['text', 'b'],
    ])
  },
)
