// These tests check that the public interface of released versions still exists, because scripts
// and programs depend on it: commands with their arguments and flags, global flags with their
// defaults, and the exports of each entry point. The recordings never change, and new features need
// no entry in them.
import { beforeAll, describe, expect, test } from 'vitest'
import { releases } from './releases.js'
import { currentSurface, type Surface } from './surface.js'

/**
 * Removes the value placeholder from a flag such as `-w, --write-out <string> = simple`, because it
 * appears only in the help.
 */
const normalizeFlag = (text: string): string => text.replace(/<[^>]*>/, '<>')

let currentVersion: Surface
beforeAll(async () => {
  currentVersion = await currentSurface()
})

describe.each(releases)('compatibility with $name', ({ surface: then }) => {
  test('keeps every global flag and its default', () => {
    expect(currentVersion.globals.map(normalizeFlag)).toEqual(
      expect.arrayContaining(then.globals.map(normalizeFlag)),
    )
  })

  test.each(Object.entries(then.commands))(
    'keeps the arguments and flags of the command %s',
    (name, released) => {
      const current = currentVersion.commands[name]
      if (current === undefined) throw new Error(`the command ${name} is gone`)
      const currentFlags = new Set(current.flags.map(normalizeFlag))
      expect(released.flags.filter((flag) => !currentFlags.has(normalizeFlag(flag)))).toEqual([])
      // A command may accept more arguments than before, but must not accept fewer or require more.
      expect(current.arguments.length).toBeGreaterThanOrEqual(released.arguments.length)
      const countRequired = (all: readonly string[]): number =>
        all.filter((arg) => arg.startsWith('<')).length
      expect(countRequired(current.arguments)).toBeLessThanOrEqual(
        countRequired(released.arguments),
      )
    },
  )

  test.each(Object.entries(then.entries))('keeps the exports of %s', (entry, names) => {
    expect(currentVersion.entries[entry]).toEqual(expect.arrayContaining([...names]))
  })
})
