// Vitest evaluates a setup file again for each test file of a worker, but its imports only once.
// These modules must run once: equality testers, for example, would pile up and slow every matcher.
import './fast-equality.js'
import './secret-equality.js'
import './seed.js'
import './warnings.js'
