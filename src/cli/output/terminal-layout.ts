// This module collects the functions that `loadTerminal()` loads, so that they are one lazy import.
export * from './tables/field-table.js'
export * from './tables/fitting.js'
export * from './tables/record-list.js'
export * from './tables/table-fitting.js'
export * from './text/text-width.js'
