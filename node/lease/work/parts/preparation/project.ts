/** Installs the job's working directory into its venv, as `pip install -e . --no-deps` does. */
import * as z from 'zod'
import { ByteReader } from '../../../../files/blob/byte-reader.ts'
import { reply } from '../../../../files/job-api/route.ts'
import { release } from '../../../../files/web/web-client.ts'
import { NOTE } from '../../../../files/transfer/log-notes.ts'
import { PROJECT_NOTE } from '../../../environment/layer-names.ts'
import { lastLines } from '../../../runtime/tail.ts'
import { indexVariables } from '../../../sandbox/index-variables.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../../../sandbox/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts } from '../parts.ts'
import { decodeFields } from '../../private-fields.ts'
import type { BuildCache, ProjectSurroundings } from './build-cache.ts'
import type { LeasePreparation, PreparationStep } from './preparation.ts'

const installCommand = (root: string): string[] => [
  root + RUNTIME_PYTHON,
  '-I',
  '-S',
  `${root}${SandboxPaths.swarm}/_swarm_project.py`,
  `${root}${SandboxPaths.runtime}/bin/uv`,
  `${root}${SandboxPaths.environment}/bin/python`
]

/** The installation times out early enough for the attempt to continue without the project. */
const TIMEOUT_MS = 10 * 60_000
const REQUEST_TIMEOUT_MS = 15_000
const MAX_RESPONSE_BYTES = 256 * 1024

/** These override the version that build backends would read from git. */
const VERSION_VARIABLES = [
  'SETUPTOOLS_SCM_PRETEND_VERSION',
  'PDM_BUILD_SCM_VERSION',
  'POETRY_DYNAMIC_VERSIONING_BYPASS',
  'UV_DYNAMIC_VERSIONING_BYPASS',
  'PBR_VERSION'
]

const BuildResult = z.object({ failure: z.object({ summary: z.string(), lastLines: z.array(z.string()) }).optional() })
type BuildResult = z.infer<typeof BuildResult>

export interface LeaseProjectOptions
  extends Pick<LeaseContext, 'self' | 'root' | 'info' | 'signal'>,
    Pick<LeaseParts, 'jobApi' | 'network'> {
  preparation: Pick<LeasePreparation, 'tryRun' | 'note'>
  cache: Pick<BuildCache, 'buildProject'>
  surroundings: () => Promise<ProjectSurroundings>
}

/** A failure is only logged here. The package check decides whether the job continues without its project. */
export class LeaseProject implements PreparationStep {
  readonly #options: LeaseProjectOptions
  #build: BuildResult | undefined

  constructor(options: LeaseProjectOptions) {
    this.#options = options
    options.jobApi.mesh.add({ prefix: '/project', handle: (_, response) => reply(response, 200, this.#build ?? null) })
  }

  get lastLinesOfFailure(): string[] {
    return this.#build?.failure?.lastLines ?? []
  }

  isWanted(env: Record<string, string>): boolean {
    return decodeFields(env).project !== undefined
  }

  hasBuiltInWork(): boolean {
    return true
  }

  async run(jobEnv: Record<string, string>): Promise<void> {
    const { cache, surroundings } = this.#options
    await cache.buildProject(await surroundings(), async () => await this.#install(jobEnv))
    this.#build ??= {}
  }

  async #install(jobEnv: Record<string, string>): Promise<boolean> {
    const version = decodeFields(jobEnv).project?.version
    const versions = version ? Object.fromEntries(VERSION_VARIABLES.map((name) => [name, version])) : {}
    const { code, summary, logFile } = await this.#options.preparation.tryRun({
      doing: 'installing the project',
      argv: installCommand(this.#options.root),
      env: { ...versions, ...indexVariables(), ...jobEnv },
      timeoutMs: TIMEOUT_MS
    })
    this.#build = code === 0 ? {} : { failure: { summary, lastLines: await lastLines(logFile) } }
    return code === 0
  }

  /**
   * On the lead (`info().driver`), writes all members' build failures to the top of the log. Call it once they are
   * ready.
   */
  async report(): Promise<void> {
    const { self, info, network, preparation, signal } = this.#options
    if (this.#build === undefined || info()?.driver !== self) return
    const builds = await Promise.all(
      network.members.map(async ({ peer, rank, address }) => ({
        rank,
        build: peer === self ? this.#build : await this.#fetchBuildResult(address).catch(() => undefined)
      }))
    )
    signal.throwIfAborted()
    for (const { rank, build } of builds)
      if (build === undefined) preparation.note(`${NOTE}rank ${rank} did not report whether it installed the project`)
    const failed = builds.filter(({ build }) => build?.failure !== undefined)
    const firstFailure = failed[0]?.build?.failure
    if (firstFailure === undefined) return
    const where = failed.length === builds.length ? '' : ` on ${failed.map(({ rank }) => `rank ${rank}`).join(', ')}`
    const lines = [`${PROJECT_NOTE}its build failed${where} (${firstFailure.summary})`, ...firstFailure.lastLines]
    preparation.note(lines.join('\n').replaceAll('\n', `\n${NOTE}  `))
  }

  async #fetchBuildResult(address: string): Promise<BuildResult> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const memberResponse = await this.#options.jobApi.agent.ask(address, { method: 'GET', path: '/project', signal })
    using _ = { [Symbol.dispose]: () => release(memberResponse) }
    if (memberResponse.statusCode !== 200) throw new Error(`status ${memberResponse.statusCode}`)
    return BuildResult.parse(
      JSON.parse(Buffer.from(await new ByteReader(memberResponse).all(MAX_RESPONSE_BYTES)).toString())
    )
  }
}
