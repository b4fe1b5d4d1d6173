// This module is the entry point of the single executable, which Bun compiles. It first tries the
// fast path, which runs the simplest commands directly, and loads the full CLI only if that does
// not complete the command. bin/tsctl.js does the same on Node.
import { startFastPath } from './fast-path/start.js'

void startFastPath(async (result) => (await import('./executable-cli.js')).start(result))
