// This module decides which path a name that the user gave stands for, and whether a command may
// write there. It changes nothing.
import path from 'node:path'
import { absolutePath } from '../../platform/files/absolute-path.js'
import type { FileStat, Files } from '../../platform/files/files.js'
import { OperatingError } from '../../platform/operating-error.js'

type Refusal = 'emptyName' | 'isFolder' | 'isNoFolder' | 'isSpecial' | 'isProtected' | 'inUse'

/** A target must not be written, or another run is writing it. */
export class ClaimError extends OperatingError {
  readonly code = 'refusedTarget'
  readonly refusal: Refusal

  constructor(refusal: Refusal, message: string) {
    super(message)
    this.refusal = refusal
  }
}

export interface TargetOptions {
  readonly files: Files
  /** The files and folders that the command reads. The target may neither be nor contain one. */
  readonly sources?: readonly string[] | undefined
}

export interface Target {
  /** The end of the chain of links, which need not exist. It is the name itself if that is none. */
  readonly path: string
  readonly isLink: boolean
  /** It is undefined if the target does not exist. */
  readonly stats: FileStat | undefined
}

/** Linux follows as many links. */
const linksMax = 40

/** Throws ClaimError unless `name` may become a file or a folder that the command writes. */
export async function resolveTarget(
  name: string,
  kind: 'file' | 'folder',
  options: TargetOptions,
): Promise<Target> {
  const { files } = options
  if (name === '') throw new ClaimError('emptyName', `the name of the ${kind} to write is empty`)
  // With a slash at its end, a link would be read as the folder behind it. `NEW/.` is NEW.
  const start = kind === 'folder' ? name.replace(/(?<=[^/])(\/\.?)+$/, '') : name
  const chain = await followLinks(start, files)
  const isLink = chain.length > 1
  const stats = await files.stat(name).catch((error: unknown) => {
    // The system refuses to follow a loop, and another user's link in a folder such as /tmp. For
    // any other name, the creation of the temporary entry reports the cause.
    if (isLink || error instanceof OperatingError) throw error
    return undefined
  })
  const target = { path: chain.at(-1) ?? start, isLink, stats }
  if (kind === 'folder' && stats?.isDirectory === false)
    throw new ClaimError('isNoFolder', `${name} is not a folder: choose another folder`)
  if (kind === 'file' && stats?.isDirectory)
    throw new ClaimError('isFolder', `${name} is a folder: specify a file`)
  const locations = await Promise.all(chain.map((entry) => locateEntry(entry, files)))
  if (kind === 'file' && (stats?.isFile === false || locations.some(isDescriptor)))
    throw new ClaimError('isSpecial', `${name} is not a regular file`)
  await refuseSources(name, target.path, options)
  if (stats !== undefined && [absolutePath(name), ...locations].some(isMemberDatabase)) {
    const advice = 'to replace it, use `snapshot restore --replace`'
    throw new ClaimError('isProtected', `${name} is the database of a member; ${advice}`)
  }
  return target
}

/** Throws if writing `entry`, which the user knows as `name`, would change one of the sources. */
export async function refuseSources(
  name: string,
  entry: string,
  { files, sources = [] }: TargetOptions,
): Promise<void> {
  for (const source of sources) {
    const replacesSource = (await findPathInside(entry, source, files)) !== undefined
    if (!replacesSource && (await findPathInside(source, entry, files)) === undefined) continue
    const problem = `writing ${name} would change ${source}, which this command reads`
    throw new ClaimError('isProtected', `${problem}: choose another name`)
  }
}

/**
 * Returns the path of `entry` relative to `folder`, which is empty if both are the same, or
 * undefined if `entry` is elsewhere. Neither needs to exist.
 */
export async function findPathInside(
  folder: string,
  entry: string,
  files: Files,
): Promise<string | undefined> {
  const relative = path.relative(await locate(folder, files), await locate(entry, files))
  return relative.split(path.sep)[0] === '..' || path.isAbsolute(relative) ? undefined : relative
}

/** Returns `name`, the path to which it links, and so on. */
async function followLinks(name: string, files: Files): Promise<string[]> {
  const chain = [name]
  for (let current = name; chain.length <= linksMax; chain.push(current)) {
    const content = await files.readLink?.(current)
    if (content === undefined) break
    current = absolutePath(await files.realPath(path.dirname(current)), content)
  }
  return chain
}

/** Resolves all links in the part of the path that exists. */
const locate = (name: string, files: Files): Promise<string> =>
  files.realPath(name).catch(() => locateEntry(name, files))

/** Like `locate()`, but does not follow `name` itself. */
async function locateEntry(name: string, files: Files): Promise<string> {
  const parent = path.dirname(name)
  if (parent === name) return absolutePath(name)
  return path.join(await locate(parent, files), path.basename(name))
}

/** Links such as /dev/stdout lead here, and on to a regular file if the stream is redirected. */
const isDescriptor = (location: string): boolean => /^\/(dev|proc\/.+)\/fd\/\d+$/.test(location)

const isMemberDatabase = (location: string): boolean =>
  location.endsWith(path.join(path.sep, 'member', 'snap', 'db'))
