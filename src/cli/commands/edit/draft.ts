// draft.ts: the file that a value is edited in. Only its owner can read it. It has a folder of its
// own, so that what an editor leaves beside it goes away with it.
import { tmpdir } from 'node:os'
import path from 'node:path'
import { type CommandContext, CommandError } from '../../framework/command.js'

export interface Draft {
  readonly file: string
  /** What is in the file, without the last line end where the value had none. */
  read(): Promise<Buffer>
  write(value: Buffer): Promise<void>
  /** Whether it holds anything but the value that it began with. */
  isChanged(): Promise<boolean>
  remove(): Promise<void>
}

interface DraftOptions {
  key: Buffer
  value: Buffer
  /** `.json`, for the colours of the editor. */
  extension: string | undefined
}

export async function createDraft(
  { files, random }: Pick<CommandContext, 'files' | 'random'>,
  { key, value, extension = '' }: DraftOptions,
): Promise<Draft> {
  const folder = path.join(tmpdir(), `tsctl-edit-${random.bytes(8).toString('hex')}`)
  await files.makeDir(folder)
  const file = path.join(folder, fileName(key, extension))
  const write = async (content: Buffer): Promise<void> => {
    await files.remove(file)
    await using handle = await files.open(file, 'create')
    await handle.write([content], 0)
  }
  const read = async (): Promise<Buffer> => {
    if (!(await files.exists(file))) {
      throw new CommandError('nothing written: the editor has removed the file', { exitCode: 1 })
    }
    const content = await files.readFile(file)
    return endsWithNewline(value) ? content : stripTrailingNewline(content)
  }
  await write(value)
  return {
    file,
    read,
    write,
    isChanged: async () => (await files.exists(file)) && !(await read()).equals(value),
    remove: () => files.remove(folder),
  }
}

const endsWithNewline = (text: Buffer): boolean => text.at(-1) === 0x0a

/** Most editors end the last line, whether it was ended before or not. */
function stripTrailingNewline(text: Buffer): Buffer {
  if (!endsWithNewline(text)) return text
  return text.subarray(0, text.at(-2) === 0x0d ? -2 : -1)
}

/** Of the last name of the key, as far as it can be one of a file. */
function fileName(key: Buffer, extension: string): string {
  const name = key.toString().split('/').at(-1) ?? ''
  const safeName = name.replace(/[^\w.-]/g, '_').replace(/^[.-]+/, '')
  const shortName = safeName.slice(-fileNameLengthMax) || 'value'
  return shortName.toLowerCase().endsWith(extension) ? shortName : `${shortName}${extension}`
}

const fileNameLengthMax = 60
