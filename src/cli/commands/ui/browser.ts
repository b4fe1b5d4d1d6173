// browser.ts: opens an address in the browser of the machine, where somebody sits in front of one.
import { spawn } from 'node:child_process'
import type { Environment } from '../../framework/command.js'

/** What opens an address as a click would; undefined: there is no screen. */
export function browserCommand(
  platform: NodeJS.Platform,
  env: Environment,
): readonly [file: string, ...args: string[]] | undefined {
  // Over ssh the browser would open on the other machine.
  if (env.SSH_CONNECTION !== undefined) return undefined
  if (platform === 'darwin') return ['open']
  if (platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler']
  const hasDisplay = env.DISPLAY !== undefined || env.WAYLAND_DISPLAY !== undefined
  return hasDisplay ? ['xdg-open'] : undefined
}

export function openBrowser(url: string, env: Environment): void {
  const [file, ...args] = browserCommand(process.platform, env) ?? []
  if (file === undefined) return
  const child = spawn(file, [...args, url], { stdio: 'ignore', detached: true })
  // The address is printed: whoever has no such program opens it by hand.
  child.on('error', () => undefined)
  child.unref()
}
