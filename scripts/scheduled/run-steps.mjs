// This module runs the steps of the scheduled run, and formats their results.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'

/**
 * @typedef {object} Command
 * @property {string[]} argv
 * @property {Record<string, string>} [env] additional variables
 * @property {string} [programsDir] a folder to put first on the PATH, or several in its syntax
 *
 * @typedef {object} Step
 * @property {string} name
 * @property {() => Command[]} prepare builds what the step needs, and returns its commands
 * @property {() => string | undefined} [findSkipReason] returns what this machine lacks
 * @property {RegExp} [notable] matches the lines of output that are repeated under the table
 *
 * @typedef {object} Result
 * @property {string} name
 * @property {number} seconds
 * @property {string[]} failures
 * @property {string[]} notes
 * @property {string} [skipReason]
 *
 * @typedef {object} RunOptions
 * @property {string} cwd
 * @property {{ write(text: string): unknown }} output
 * @property {boolean} [isRequired] whether a step fails instead of being skipped
 */

/**
 * Runs every command of every step, also after a failure.
 *
 * @param {readonly Step[]} steps
 * @param {RunOptions} options
 * @returns {Promise<Result[]>}
 */
export async function runSteps(steps, { cwd, output, isRequired = false }) {
  const results = []
  for (const { name, prepare, findSkipReason, notable } of steps) {
    const skipReason = findSkipReason?.()
    if (skipReason !== undefined) {
      const outcome = isRequired ? { failures: [skipReason] } : { failures: [], skipReason }
      results.push({ name, seconds: 0, notes: [], ...outcome })
      continue
    }
    const startedMs = performance.now()
    const failures = []
    const notes = []
    const onLine = (line) => {
      output.write(`${line}\n`)
      if (notable?.test(line)) notes.push(line.replace(/ +/g, ' '))
    }
    output.write(`\n== ${name}\n`)
    try {
      for (const command of prepare()) {
        output.write(`\n$ ${formatCommand(command)}\n`)
        if (!(await succeeds(command, { cwd, onLine }))) failures.push(formatCommand(command))
      }
    } catch (error) {
      failures.push(error.message)
    }
    results.push({ name, seconds: (performance.now() - startedMs) / 1000, failures, notes })
  }
  return results
}

async function succeeds({ argv: [program, ...args], env, programsDir }, { cwd, onLine }) {
  const PATH = [programsDir, process.env.PATH].filter(Boolean).join(path.delimiter)
  const child = spawn(program, args, {
    cwd,
    env: { ...process.env, ...env, PATH },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  createInterface({ input: child.stdout }).on('line', onLine)
  const [code] = await once(child, 'close')
  return code === 0
}

const quote = (arg) => (/^[\w./:=,@+-]+$/.test(arg) ? arg : `'${arg.replaceAll("'", "'\\''")}'`)

/** Returns a line that repeats the command in a shell. */
function formatCommand({ argv, env = {}, programsDir }) {
  return [
    ...(programsDir === undefined ? [] : [`PATH=${quote(programsDir)}:$PATH`]),
    ...Object.entries(env).map(([name, value]) => `${name}=${quote(value)}`),
    ...argv.map(quote),
  ].join(' ')
}

/** @param {Result} result */
function outcomeOf({ failures, skipReason }) {
  if (skipReason !== undefined) return 'skipped'
  return failures.length > 0 ? 'FAILED' : 'passed'
}

/** @param {readonly Result[]} results */
export function formatResults(results) {
  const nameWidth = Math.max(14, ...results.map(({ name }) => name.length + 2))
  const row = (name, result, time) =>
    `${name.padEnd(nameWidth)}${result.padEnd(8)}${time.padStart(8)}`
  return [
    row('step', 'result', 'time'),
    ...results.map((it) => row(it.name, outcomeOf(it), `${Math.round(it.seconds)} s`)),
    ...results.flatMap(({ name, failures, notes, skipReason }) => [
      ...(skipReason === undefined ? [] : [`${name} skipped: ${skipReason}`]),
      ...notes.map((note) => `${name}: ${note}`),
      ...failures.map((failure) => `${name} failed: ${failure}`),
    ]),
  ].join('\n')
}
