// This helper makes code that reads `process.platform` behave as on another operating system.
import { onTestFinished } from 'vitest'

/** Sets `process.platform` until the end of the current test. */
export function usePlatform(platform: NodeJS.Platform): void {
  const original = process.platform
  Object.defineProperty(process, 'platform', { value: platform })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: original }))
}
