// This module manages the temporary file in which a value is edited. Only its owner can read it.
// The file has its own directory, so that an editor's swap and backup files are removed with it.

import { tmpdir } from 'node:os'
import path from 'node:path'
import { stripLineEnding } from '../../../data/documents/file-text.js'
import { type CommandContext, CommandError } from '../../command.js'

export interface Draft {
  readonly file: string
  /** Reads the file, and strips the trailing newline if the original value had none. */
  read(): Promise<Buffer>
  write(value: Buffer): Promise<void>
  /** Returns whether the content differs from the original value. */
  isChanged(): Promise<boolean>
  remove(): Promise<void>
}

interface DraftOptions {
  key: Buffer
  value: Buffer
  /** The file extension, such as `.json`, for the editor's syntax highlighting. */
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
      throw new CommandError('nothing written: the editor has removed the file')
    }
    const content = await files.readFile(file)
    return endsWithNewline(value) ? content : stripLineEnding(content)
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

/** Derives a safe file name from the last path segment of the key. */
function fileName(key: Buffer, extension: string): string {
  const name = key.toString().split('/').at(-1) ?? ''
  const safeName = name.replace(/[^\w.-]/g, '_').replace(/^[.-]+/, '')
  const shortName = safeName.slice(-fileNameLengthMax) || 'value'
  return shortName.toLowerCase().endsWith(extension) ? shortName : `${shortName}${extension}`
}

const fileNameLengthMax = 60
