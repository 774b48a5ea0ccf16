/**
 * Compares the installed packages with those that the project declares. Runs after all installation steps and before
 * the program. Every member checks its own Python, and the lead (`info().driver`) writes all differences to the log,
 * where the requester reads them.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { isStrict, needsConda } from '../../../../../protocol/fit/features.ts'
import { tryParseJson } from '../../../../core/text/json.ts'
import { ByteReader } from '../../../../files/blob/byte-reader.ts'
import { reply } from '../../../../files/job-api/route.ts'
import { CHECK_DONE, CHECK_PENDING } from '../../../../files/transfer/log-notes.ts'
import { release } from '../../../../files/web/web-client.ts'
import {
  type Declarations,
  declaredFile,
  encodeDeclarations,
  LOST_CONDA,
  unchecked
} from '../../../environment/check/declarations.ts'
import {
  truncateDifferences,
  differencesOf,
  Findings,
  NO_PROJECT,
  strictError
} from '../../../environment/check/findings.ts'
import type { LayerError } from '../../../environment/errors.ts'
import { CHANGES_NOTE } from '../../../environment/layer-names.ts'
import { parseRequirements } from '../../../environment/packages/requirements.ts'
import { optionalRequirementsIn } from '../../../environment/packages/optional-requirements.ts'
import { MANAGED_ONLY_FLAGS } from '../../../environment/startup-files.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../../../sandbox/spec.ts'
import { type PrivateFields, Reserved } from '../../private-fields.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseParts, LeaseWorkOptions } from '../parts.ts'
import { withProgress } from '../reports.ts'
import type { LeasePreparation } from './preparation.ts'
import type { LeaseProject } from './project.ts'

const PROGRESS_LINE = 'checking the packages'
const TIMEOUT_MS = 120_000
const REQUEST_TIMEOUT_MS = 15_000
const MAX_RESPONSE_BYTES = 1024 * 1024
/** Limits the list, because the requester reads it only from the start of the log. */
const MAX_LOGGED_DIFFERENCES = 200
const MAX_DIFFERENCE_CHARS = 300

export interface LeaseCheckOptions
  extends Pick<LeaseContext, 'self' | 'root' | 'folder' | 'effect' | 'info' | 'signal' | 'timeStep'>,
    Pick<LeaseWorkOptions, 'client'>,
    Pick<LeaseParts, 'jobApi' | 'network' | 'program'> {
  preparation: Pick<LeasePreparation, 'tryRun' | 'note' | 'progress'>
  project: Pick<LeaseProject, 'lastLinesOfFailure'>
}

type Comparison = ReturnType<typeof differencesOf>

export class LeaseCheck {
  readonly #options: LeaseCheckOptions
  /** Everything that is reported. */
  #differences: string[] = []
  /** The part of it that stops a strict job. */
  readonly #stopping: string[] = []

  constructor(options: LeaseCheckOptions) {
    this.#options = options
    options.jobApi.mesh.add({ prefix: '/check', handle: (_, response) => reply(response, 200, this.#differences) })
  }

  /** Adds differences that the metadata of Python packages does not show, such as another conda channel. */
  add({ differences, notes }: Comparison): void {
    this.#stopping.push(...differences.map(oneLine))
    this.#differences = [...new Set([...this.#differences, ...differences, ...notes].map(oneLine))]
  }

  /**
   * Runs the check. If the job is strict (it allows no differences) and there are some, returns the error to fail it
   * with. Rejects if the lease stops.
   */
  async run(): Promise<LayerError | undefined> {
    const { info, program, project, signal } = this.#options
    if (info()?.wantsImage === true) return undefined
    const fields = await program.fields()
    const found = await this.#compare(fields).catch((error: Error) => {
      signal.throwIfAborted()
      return { differences: [unchecked('the packages', error.message)], notes: [] }
    })
    this.add(found)
    if (!isStrict(info() ?? {}) || this.#stopping.length === 0) return undefined
    return strictError(this.#stopping, this.#stopping.includes(NO_PROJECT) ? project.lastLinesOfFailure : [])
  }

  /** Tells the requester that the list of differences will follow the setup script's output. */
  async announce(): Promise<void> {
    if (await this.#reportsAfterSetup()) this.#options.preparation.note(CHECK_PENDING)
  }

  /** The lead adds the differences of all members to the log. Call it once they have run their checks. */
  async report(): Promise<void> {
    const { self, info, network, preparation, signal } = this.#options
    if (info()?.driver !== self) return
    const queriedMembers = (await this.#mayDiffer())
      ? network.members
      : network.members.filter(({ peer }) => peer === self)
    const lists = await Promise.all(
      queriedMembers.map(async ({ peer, rank, address }) => {
        const unreachableNotice = (): string[] => [unchecked('the packages', 'the provider did not answer')]
        return {
          rank,
          list: peer === self ? this.#differences : await this.#fetchDifferences(address).catch(unreachableNotice)
        }
      })
    )
    signal.throwIfAborted()
    const all = [...new Set(lists.flatMap(({ list }) => list))].map((difference) => {
      const ranks = lists.flatMap(({ rank, list }) => (list.includes(difference) ? `rank ${rank}` : []))
      return ranks.length === lists.length ? difference : `${difference}, on ${ranks.join(', ')}`
    })
    for (const line of truncateDifferences(all, MAX_LOGGED_DIFFERENCES)) preparation.note(CHANGES_NOTE + line)
    if (await this.#reportsAfterSetup()) preparation.note(CHECK_DONE)
  }

  async #mayDiffer(): Promise<boolean> {
    const { info, program } = this.#options
    return info()?.requirements !== undefined || (await program.fields()).declared !== undefined
  }

  async #reportsAfterSetup(): Promise<boolean> {
    const { self, info } = this.#options
    return info()?.hasSetup === true && info()?.driver === self && (await this.#mayDiffer())
  }

  async #compare(fields: PrivateFields): Promise<Comparison> {
    const { info, effect, timeStep } = this.#options
    const { conda, project, declared: sentDeclarations } = fields
    const isConda = needsConda(info() ?? {})
    const declared = { ...sentDeclarations }
    // The requester translates a conda file's package names to PyPI names, in case the job falls back to wheels. A job
    // that does use conda skips those, and checks only the file's pip section.
    if (isConda && sentDeclarations !== undefined)
      declared.files = [
        ...(sentDeclarations.files ?? []).filter(({ from }) => !/\.ya?ml$/.test(from)),
        declaredFile('the pip section', conda?.pip ?? [])
      ]
    else if ((sentDeclarations?.files ?? sentDeclarations?.computed) === undefined)
      declared.files = await this.#filesOfRequirements()
    if (sentDeclarations && conda && !isConda && declared.local?.isConda !== false)
      declared.known = [LOST_CONDA, ...(declared.known ?? [])]
    const installsProject = sentDeclarations !== undefined && project !== undefined
    const findings =
      declared.files?.length || declared.computed || installsProject
        ? await timeStep('check', async () => await this.#inspect(declared))
        : { differences: [], notes: [], python: effect.python ?? info()?.versions?.python ?? '' }
    return differencesOf(declared, findings, installsProject)
  }

  /** Derives declarations from the job's requirements file, since direct users of the HTTP API may send no others. */
  async #filesOfRequirements(): Promise<Declarations['files']> {
    const { info, effect, client, folder, signal } = this.#options
    const blob = info()?.requirements
    if (blob === undefined) return undefined
    const { requester, job, attempt } = effect
    const file = join(folder, 'checked-requirements.txt')
    await client.fetchBlob({ kind: 'work', job, attempt, blob }, [requester], file, signal)
    const text = await readFile(file, 'utf8')
    const optional = optionalRequirementsIn(text)
    // A file without optional requirements is either installed exactly or fails the job, so only a setup script
    // can make it differ.
    if (optional === undefined && info()?.hasSetup !== true) return undefined
    const lines = parseRequirements(text).flatMap((each) => (each.isConstraint ? [] : each.text))
    const { ray = '', absent = [], supplied = [] } = optional ?? {}
    const direct = [
      ...absent,
      ...supplied.flatMap(({ name, kind, isConstraint, marker }) =>
        name === undefined || kind === 'project' || isConstraint || marker ? [] : name
      )
    ]
    return [{ ...declaredFile('the project', [...lines, ...(ray === '' ? [] : [`ray${ray}`])]), direct }]
  }

  async #inspect(declared: Declarations): Promise<Findings> {
    const { preparation, root } = this.#options
    const command = {
      argv: [root + RUNTIME_PYTHON, ...MANAGED_ONLY_FLAGS, `${root}${SandboxPaths.swarm}/_swarm_check.py`],
      env: { [Reserved.declared]: encodeDeclarations(declared) },
      timeoutMs: TIMEOUT_MS
    }
    // The check usually finishes before the first progress report.
    const { summary, lastLines, logFile } = await withProgress(
      () => preparation.progress(PROGRESS_LINE),
      async () => await preparation.tryRun(command)
    )
    const { data } = Findings.safeParse(tryParseJson((await readFile(logFile, 'utf8')).split('\n').at(-1) ?? ''))
    if (data === undefined) throw new Error(lastLines.at(-1) ?? summary)
    return data
  }

  async #fetchDifferences(address: string): Promise<string[]> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const memberResponse = await this.#options.jobApi.agent.ask(address, { method: 'GET', path: '/check', signal })
    using _ = { [Symbol.dispose]: () => release(memberResponse) }
    const text = Buffer.from(await new ByteReader(memberResponse).all(MAX_RESPONSE_BYTES)).toString()
    return z.array(z.string()).parse(JSON.parse(text)).map(oneLine)
  }
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ').slice(0, MAX_DIFFERENCE_CHARS)
}
