// The entry point of the single executable, which Bun compiles: it tries the fast path, and then
// loads the full CLI. bin/tsctl.js does the same on Node.
import { startFastPath } from './fast-path/start.js'

void startFastPath(async (result) => (await import('./executable-cli.js')).start(result))
