// `CommandProcess` runs a command of the built program against the cluster of the chaos run.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { programArgv } from '../../../../support/programs/program.js'
import { appUser, type Scene } from '../scene.js'

export class CommandProcess {
  /** Whether the process has exited and all of its output has been read. */
  hasEnded = false
  readonly ended: Promise<void>
  readonly #child: ChildProcess
  #stderr = ''

  /** `onLine` receives each complete line of standard output. */
  constructor(scene: Scene, args: readonly string[], onLine: (line: string) => void) {
    const { cluster, journal } = scene
    const { ca, cert, key } = cluster.certificates.programFiles
    const [file = '', ...launchArgs] = programArgv()
    const flags = [
      `--endpoints=${cluster.endpoints}`,
      `--cacert=${ca}`,
      `--cert=${cert}`,
      `--key=${key}`,
      `--user=${appUser.user}:${appUser.password}`,
      '--dial-timeout=30s',
      '--command-timeout=30s',
    ]
    const env = { PATH: process.env.PATH, HOME: scene.dir }
    const child = spawn(file, [...launchArgs, ...flags, ...args], {
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.#child = child
    let partialLine = ''
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      const lines = (partialLine + text).split('\n')
      partialLine = lines.pop() ?? ''
      for (const line of lines) onLine(line)
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text
      journal.note(`tsctl ${args[0]}: ${text.trim()}`)
    })
    this.ended = once(child, 'close').then(([code, signal]) => {
      this.hasEnded = true
      journal.note(`tsctl ${args[0]} ended with ${code ?? signal}`)
    })
  }

  /** The exit code, or null if the process is running or was killed. */
  get exitCode(): number | null {
    return this.#child.exitCode
  }

  /** The lines of standard error that give the reason for an exit, without the notices. */
  get errorText(): string {
    const lines = this.#stderr
      .split('\n')
      .filter((line) => /^(Error:|watch was canceled)/.test(line))
    return lines.join(' ')
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.ended
  }
}
