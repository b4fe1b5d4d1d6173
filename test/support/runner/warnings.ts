// This module sends Node's warnings to the console, which vitest shows only for failed tests.
// Several tests cause a warning on purpose, and Node would print each to standard error.
process.removeAllListeners('warning').on('warning', (warning) => console.warn(warning))
