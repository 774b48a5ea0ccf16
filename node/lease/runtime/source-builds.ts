/** Runs builds of source packages in the job's sandbox. */
import { readFile, stat } from 'node:fs/promises'
import { SourceBuilder, type WheelCache } from '../environment/packages/source-builder.ts'
import { indexVariables } from '../sandbox/index-variables.ts'
import { SandboxPaths } from '../sandbox/spec.ts'
import { withProjectUrls } from '../sandbox/start-dir.ts'
import type { DriverExit } from './driver.ts'

/** The part of the lease's preparation (its steps before the program starts) that builds use. */
interface Preparation {
  add: (
    stage: 'sources',
    step: {
      isWanted: () => boolean
      run: (env: Record<string, string>) => Promise<void>
      hasBuiltInWork: () => boolean
    }
  ) => void
  tryRun: (command: {
    /** The progress message to show while the command runs. */
    doing: string
    argv: string[]
    env: Record<string, string>
  }) => Promise<Pick<DriverExit, 'code' | 'summary' | 'lastLines'> & { logFile: string }>
}

/** The job's code writes the log, so its size is not trusted. */
const MAX_OUTPUT_BYTES = 16 * 2 ** 20

export class LeaseSourceBuilds {
  readonly builder: SourceBuilder
  /** The requirements that this member builds once the shared wheels have arrived. */
  lines: readonly string[] = []
  /** The progress message of the running command. */
  doing: string | undefined
  readonly #inputsReady = Promise.withResolvers<unknown>()

  constructor(
    preparation: Preparation,
    cache: WheelCache,
    signal: AbortSignal,
    root = '',
    projectPlace?: () => Promise<{ workDir: string; subdir: string }>
  ) {
    this.#inputsReady.promise.catch(() => {})
    signal.addEventListener('abort', () => this.#inputsReady.reject(signal.reason), { once: true })
    this.builder = new SourceBuilder({
      root,
      workDir: root + SandboxPaths.work,
      projectPlace,
      // On disk, since /tmp is a small part of the job's memory.
      scratchDir: `${root}${SandboxPaths.ray}/.swarm-builds`,
      cache,
      opened: this.#inputsReady.promise,
      run: async (doing, script, args) => {
        await this.#inputsReady.promise
        const argv = ['/bin/sh', '-c', script, `${root}${SandboxPaths.runtime}/bin/python`, ...args]
        this.doing = doing
        const { code, summary, lastLines, logFile } = await preparation.tryRun({ doing, argv, env: indexVariables() })
        this.doing = undefined
        const isLong = (await stat(logFile)).size > MAX_OUTPUT_BYTES
        const output = isLong ? lastLines.join('\n') : await readFile(logFile, 'utf8')
        return { code, output: code === 0 || code === 1 ? output : `${output}\n${summary}` }
      }
    })
    preparation.add('sources', {
      isWanted: () => this.lines.length > 0,
      hasBuiltInWork: () => this.builder.hasUsedJobFiles,
      run: async (env) =>
        await this.builder.install(withProjectUrls(this.lines, env), `${root}${SandboxPaths.environment}/bin/python`)
    })
  }

  /**
   * Allows builds to start once all `inputs` have resolved.
   * @param inputs resolve once the sandbox has the working directory, the system packages and the package index
   */
  openAfter(inputs: ReadonlyArray<Promise<void>>): void {
    Promise.all(inputs).then(this.#inputsReady.resolve, this.#inputsReady.reject)
  }
}
