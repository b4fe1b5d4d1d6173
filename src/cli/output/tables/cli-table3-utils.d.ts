// cli-table3 has no declarations for the module with which it measures text.
declare module 'cli-table3/src/utils.js' {
  export function strlen(text: string): number
}
