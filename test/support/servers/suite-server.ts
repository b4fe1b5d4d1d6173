// This module gives the tests of a suite one embedded server. It is apart from embedded.ts, which
// scripts load without vitest.
import { suiteResource } from '../runner/suite-resource.js'
import { type EmbeddedOptions, type EmbeddedServer, startEmbedded } from './embedded.js'

/**
 * Runs a server for the enclosing file or `describe` block, as `suiteResource` describes. It keeps
 * its data in memory unless `storage` is 'disk'.
 */
export const suiteServer = (options: EmbeddedOptions = {}): EmbeddedServer =>
  suiteResource(() => startEmbedded({ storage: 'memory', ...options }))
