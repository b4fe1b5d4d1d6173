// These tests cover the password prompt: input is not echoed, editing keys work, and input after
// the line remains available to the next reader.
import { PassThrough } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { argToBytes } from '../../../../src/cli/command.js'
import { promptPassword, promptYesNo } from '../../../../src/cli/runtime/streams/prompt.js'

const neverInterrupt = () => () => undefined

interface PromptResult {
  answer: string
  shown: string
  isRaw: boolean[]
  rest: string
}

async function typeAtPrompt(keys: string, { isTTY }: { isTTY: boolean }): Promise<PromptResult> {
  const isRaw: boolean[] = []
  const stdin = Object.assign(new PassThrough(), {
    isTTY,
    setRawMode: (raw: boolean) => isRaw.push(raw),
  })
  let shown = ''
  const write = async (text: string): Promise<void> => {
    shown += text
  }
  const pending = promptPassword('Password: ', { stdin, write, onInterrupt: neverInterrupt })
  stdin.end(keys)
  const answer = await pending
  return { answer, shown, isRaw, rest: `${stdin.read(stdin.readableLength) ?? ''}` }
}

test.each([
  ['secret\r', 'secret'],
  ['secret\n', 'secret'],
  ['sex\u007fcret\r', 'secret'],
  ['sex\bcret\r', 'secret'],
  ['\u007f\u007fab\u0004', 'ab'],
  [' a b \r', 'a b'],
])('handles the keystrokes %j on a terminal', async (keys, answer) => {
  const got = await typeAtPrompt(keys, { isTTY: true })
  expect(got).toMatchObject({ answer, shown: 'Password: \n', isRaw: [true, false] })
})

test('reads the line verbatim from a pipe and leaves the remaining input unread', async () => {
  const got = await typeAtPrompt('a\u007fb\nrest', { isTTY: false })
  expect(got).toMatchObject({ answer: 'a\u007fb', rest: 'rest', isRaw: [] })
})

test('writes nothing if there is no prompt text', async () => {
  const stdin = new PassThrough()
  const write = async (): Promise<void> => {
    throw new Error('wrote')
  }
  stdin.end('pw\n')
  expect(await promptPassword(undefined, { stdin, write, onInterrupt: neverInterrupt })).toBe('pw')
})

test('returns an empty string for every prompt after the end of input', async () => {
  const stdin = new PassThrough()
  const promptDeps = { stdin, write: async () => undefined, onInterrupt: neverInterrupt }
  stdin.end('only line')
  expect(await promptPassword('1', promptDeps)).toBe('only line')
  expect(await promptPassword('2', promptDeps)).toBe('')
  expect(await promptPassword('3', promptDeps)).toBe('')
})

test('preserves non-UTF-8 bytes', async () => {
  const stdin = new PassThrough()
  stdin.end(Buffer.from('p\xff\n', 'latin1'))
  const answer = await promptPassword('', {
    stdin,
    write: async () => undefined,
    onInterrupt: neverInterrupt,
  })
  expect(argToBytes(answer)).toEqual(Buffer.from('p\xff', 'latin1'))
})

test('Ctrl-C at a confirmation prompt ends the line and exits with 5', async () => {
  const stdin = Object.assign(new PassThrough(), { isTTY: true })
  const written: string[] = []
  const promptDeps = {
    stdin,
    write: async (text: string) => void written.push(text),
    onInterrupt(callback: () => void) {
      queueMicrotask(callback)
      return () => undefined
    },
  }
  await expect(promptYesNo('Go on?', promptDeps)).rejects.toMatchObject({
    message: '',
    exitCode: 5,
  })
  expect(written).toEqual(['Go on? [y/N] ', '\n'])
})

describe('restores the terminal mode and exits with 255', () => {
  const startPrompt = () => {
    const isRaw: boolean[] = []
    const stdin = Object.assign(new PassThrough(), {
      isTTY: true,
      setRawMode: (raw: boolean) => isRaw.push(raw),
    })
    let interrupt = (): void => undefined
    const onInterrupt = (callback: () => void) => {
      interrupt = callback
      return () => undefined
    }
    const pending = promptPassword('', { stdin, write: async () => undefined, onInterrupt })
    return { pending, isRaw, stdin, interrupt: () => interrupt() }
  }

  test('on Ctrl-C', async () => {
    const { pending, stdin, isRaw } = startPrompt()
    stdin.write('ab\u0003')
    await expect(pending).rejects.toMatchObject({ message: '', exitCode: 255 })
    expect(isRaw).toEqual([true, false])
  })

  test('on a signal', async () => {
    const { pending, isRaw, interrupt } = startPrompt()
    await Promise.resolve() // Wait until the prompt has been written.
    interrupt()
    await expect(pending).rejects.toMatchObject({ message: '', exitCode: 255 })
    expect(isRaw).toEqual([true, false])
  })
})
