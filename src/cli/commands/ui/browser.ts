// This module opens a URL in the default browser, if the machine has a graphical session.
import { spawn } from 'node:child_process'
import type { Environment } from '../../command.js'

/**
 * Returns the command that opens a URL in the default browser, or undefined in an SSH session or if
 * there is no display.
 */
export function browserCommand(
  platform: NodeJS.Platform,
  env: Environment,
): readonly [file: string, ...args: string[]] | undefined {
  // Over SSH, the browser would open on the remote machine.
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
  // Ignore a missing program: the URL is also printed, so the user can open it manually.
  child.on('error', () => undefined)
  child.unref()
}
