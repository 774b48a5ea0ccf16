/**
 * Installs a job's conda environment inside its sandbox, with `node/python/_swarm_conda`. The lead (`info().driver`)
 * solves it, and the other members install the lead's solution. With a `pixi.lock`, each member takes the solution from
 * there. Routes on `jobApi.own` serve this member's sandbox, and those on `jobApi.mesh` serve the other members.
 */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import * as z from 'zod'
import { CONDA_UNSOLVED, needsConda } from '../../../../../protocol/fit/features.ts'
import { MAX_PHASE_TIMEOUT_MS } from '../../../../../protocol/limits.ts'
import { jsonOf, reply } from '../../../../files/job-api/route.ts'
import { CondaChannel } from '../../../environment/conda/channel.ts'
import type { CondaSpec } from '../../../environment/conda/spec.ts'
import { LayerError, LayerErrorCode } from '../../../environment/errors.ts'
import { condaForgeUrl, RATTLER } from '../../../environment/standalone.ts'
import { MANAGED_ONLY_FLAGS } from '../../../environment/startup-files.ts'
import { indexVariables } from '../../../sandbox/index-variables.ts'
import { SandboxPaths } from '../../../sandbox/spec.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import { decodeFields } from '../../private-fields.ts'
import { withProgress } from '../reports.ts'
import type { LeaseCheck } from './check.ts'
import type { LeasePreparation } from './preparation.ts'
import { ReasonCode } from '../../../../../protocol/messages/messages.ts'

const PHASES = {
  solve: 'solving the conda environment',
  install: 'installing conda packages',
  pypi: 'installing the PyPI packages of pixi.lock',
  pip: 'installing the pip section of the conda environment',
  activate: 'activating the conda environment'
} as const
type Phase = keyof typeof PHASES
type Input = CondaSpec & Record<string, unknown>

const MAX_RESULT_BYTES = 8 * 1024 * 1024
const POLL_INTERVAL_MS = 300

const Failure = z.object({ fault: z.enum(['packages', 'provider', 'script']), reason: z.string().max(1000) })
const Lines = z.array(z.string().max(1000)).max(10)
const Activation = z.object({
  variables: z.record(z.string(), z.string()),
  differences: Lines,
  changes: Lines,
  notes: Lines
})

export interface LeaseCondaOptions
  extends Pick<LeaseContext, 'self' | 'folder' | 'root' | 'info' | 'effect' | 'signal'>,
    Pick<LeaseWorkOptions, 'conda'>,
    Pick<LeaseParts, 'program' | 'jobApi' | 'network'> {
  preparation: LeasePreparation
  check: Pick<LeaseCheck, 'add'>
}

export class LeaseConda {
  readonly #options: LeaseCondaOptions

  constructor(options: LeaseCondaOptions) {
    this.#options = options
  }

  /**
   * Checks the lease rather than the job's variables, since a job that fell back to wheels still has the conda
   * variable.
   */
  isWanted(): boolean {
    return needsConda(this.#options.info() ?? {})
  }

  async run(env: Readonly<Record<string, string>>): Promise<void> {
    const { conda, jobApi, effect, network, program, preparation, check, self, info } = this.#options
    const spec = decodeFields(env).conda
    if (spec === undefined) throw new LayerError(LayerErrorCode.requirements, 'the conda environment is not valid')
    if (conda === undefined) throw new LayerError(LayerErrorCode.failed, 'this provider installs no conda environments')
    const deadline = AbortSignal.any([this.#options.signal, AbortSignal.timeout(MAX_PHASE_TIMEOUT_MS)])
    conda.url ??= await condaForgeUrl(join(this.#options.folder, 'rattler'), deadline)
    const channel = new CondaChannel({ ...conda, url: conda.url })
    jobApi.own.add(channel)
    const installerInput: Input = {
      ...spec,
      env,
      rattler: RATTLER,
      hasRay: effect.withoutRay !== true,
      members: info()?.range?.maxNodes ?? network.members.length
    }
    try {
      installerInput['solution'] = await this.#runAfterLead('solve', installerInput, channel)
      await this.#run('install', installerInput, channel)
    } finally {
      channel.close()
    }
    if (spec.lock !== undefined) await this.#run('pypi', installerInput)
    if (spec.pip.some((line) => !line.startsWith('--'))) await this.#runAfterLead('pip', installerInput)
    const { variables, differences, changes, notes } = Activation.parse(await this.#run('activate', installerInput))
    program.activate(variables)
    if (spec.replaced.length > 0) changes.unshift(`packages of conda-forge instead of ${spec.replaced.join(', ')}`)
    check.add({ differences, notes: changes })
    if (info()?.driver !== self) return
    for (const note of notes) preparation.note(`swarm: ${note}`)
  }

  /** Runs a phase that chooses versions. The lead runs it first, and the other members get its result as input. */
  async #runAfterLead(phase: Phase, input: Input, channel?: CondaChannel): Promise<unknown> {
    const { self, info, jobApi } = this.#options
    const leadResult = info()?.driver === self ? undefined : await this.#fetchLeadResult(phase)
    const result = await this.#run(phase, leadResult === undefined ? input : { ...input, lead: leadResult }, channel)
    // Every member serves the result, because any of them may be the lead by the time a replacement requests it.
    jobApi.mesh.add({ prefix: `/conda/${phase}`, handle: (_, response) => reply(response, 200, leadResult ?? result) })
    return result
  }

  /** Polls the lead for a phase's result. If the lead fails, it reports that itself, and the attempt ends. */
  async #fetchLeadResult(phase: Phase): Promise<unknown> {
    const { jobApi, network, info, preparation } = this.#options
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(MAX_PHASE_TIMEOUT_MS)])
    const address = network.members.find(({ peer }) => peer === info()?.driver)?.address ?? ''
    preparation.progress(PHASES[phase])
    for (;;) {
      const result = await jobApi.agent
        .ask(address, { method: 'GET', path: `/conda/${phase}`, signal })
        .then(async (leadResponse) =>
          leadResponse.statusCode === 200 ? await jsonOf(leadResponse, MAX_RESULT_BYTES) : void leadResponse.resume()
        )
        .catch(() => undefined)
      if (result !== undefined) return result
      await delay(POLL_INTERVAL_MS, undefined, { signal })
    }
  }

  /**
   * Runs one phase of the installer. It reads its input from the job API and posts its result there, since both are too
   * large for an environment variable.
   */
  async #run(phase: Phase, input: Input, channel?: CondaChannel): Promise<unknown> {
    const { jobApi, preparation, root } = this.#options
    let result: unknown
    jobApi.own.add({
      prefix: `/conda/${phase}`,
      async handle(request, response) {
        if (request.method === 'GET') return reply(response, 200, input)
        result ??= await jsonOf(request, MAX_RESULT_BYTES)
        reply(response, 204)
      }
    })
    const doing = PHASES[phase]
    const argv = [
      `${root}${SandboxPaths.runtime}/bin/python`,
      ...MANAGED_ONLY_FLAGS,
      `${root}${SandboxPaths.swarm}/_swarm_conda/main.py`,
      phase
    ]
    const env = phase === 'activate' ? {} : indexVariables()
    const reportProgress = (): void => {
      if (channel !== undefined)
        preparation.progress(`${doing} (${Math.round(channel.downloadedBytes / 1e6)} MB downloaded)`)
    }
    const { code, summary, lastLines } = await withProgress(
      reportProgress,
      async () => await preparation.tryRun({ doing, argv, env })
    )
    if (code === 0 && result !== undefined) return result
    const { fault, reason = summary } = Failure.safeParse(result).data ?? {}
    if (fault === 'provider') throw new LayerError(LayerErrorCode.failed, channel?.problem ?? reason)
    const detail = fault === 'packages' ? `${CONDA_UNSOLVED}${reason}` : `${doing} failed: ${reason}`
    const isFinal = fault !== 'packages' || input.isRequired
    const reasonCode = fault === 'packages' ? ReasonCode.condaUnsolved : ReasonCode.environment
    throw new LayerError(LayerErrorCode.failed, [detail, ...lastLines].join('\n'), { isFinal, reasonCode })
  }
}
