/**
 * Delays the program until the job's setup script has succeeded on all members. The script runs after the protocol's
 * Started message, as the first part of the program, so it is billed and counts towards the time limit. Members that do
 * not run the program themselves start the script when the lead first polls their progress.
 */
import { appendFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { EndCause, type Outcome, type PeerId, ReasonCode } from '../../../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../../../core/shared-work.ts'
import { pause } from '../../../../core/waiting.ts'
import { ByteReader } from '../../../../files/blob/byte-reader.ts'
import { JobApiRefusal, queryOf, reply } from '../../../../files/job-api/route.ts'
import type { LeaseCheck } from './check.ts'
import type { LeaseVolumes } from './volumes.ts'
import { markAsStderr } from '../../../../files/logs/log-marks.ts'
import { decodeFields } from '../../private-fields.ts'
import { SETUP_FAILURE } from '../../../../files/transfer/log-notes.ts'
import { release } from '../../../../files/web/web-client.ts'
import type { LeaseShared } from '../../../shared/shared.ts'
import type { LeaseParts } from '../parts.ts'
import { type RankMember, rankPrefix } from '../../../runtime/rank-logs.ts'
import { type SetupFailure, SetupScript, type SetupScriptOptions } from './setup-script.ts'
import { gapBytes, gapLine } from '../../../../core/text/log-gap.ts'
import { LiveLog } from '../../../../files/logs/live-log.ts'

const POLL_MS = 250
const CHUNK_BYTES = 256 * 1024
/** An unterminated line longer than this, such as a progress bar, is sent at once. */
const MAX_PARTIAL_LINE_BYTES = 4096
const KILLED_EXIT_CODE = 137

const Progress = z.object({
  /** The next part of the script's output, as Latin-1. */
  output: z.string(),
  isOver: z.boolean(),
  failure: z
    .object({
      code: z.int().min(1).max(255).nullable(),
      summary: z.string(),
      lastLines: z.array(z.string()),
      oomKilled: z.boolean(),
      differences: z.array(z.string()).optional()
    })
    .optional()
})
type Progress = z.infer<typeof Progress>

export interface LeaseSetupOptions
  extends Omit<SetupScriptOptions, 'logFile' | 'wasEntered'>,
    Pick<LeaseParts, 'files' | 'saving' | 'reports'> {
  volumes: Pick<LeaseVolumes, 'mountDefault'>
  shared: Pick<LeaseShared, 'open'>
  check: Pick<LeaseCheck, 'run' | 'report'>
}

export class LeaseSetup {
  /** Set once the requester opens a shell, whose changes must not be cached as the script's. */
  wasEntered = false
  readonly #options: LeaseSetupOptions
  readonly #logFile: string
  readonly #lostPeers = new Set<PeerId>()
  #running: Promise<void> | undefined
  #result: { failure: SetupFailure | undefined; logBytes: number } | undefined

  constructor(options: LeaseSetupOptions) {
    this.#options = options
    this.#logFile = join(options.files.logDir, 'setup.log')
    options.jobApi.mesh.add({
      prefix: '/setup',
      maxRequests: 256,
      handle: async (request, response) => {
        const { isRunning, isPerNode } = options.info() ?? {}
        if (!this.isWanted || isRunning !== true) throw new JobApiRefusal(503, 'the setup has not started')
        if (isPerNode !== true) this.#begin()
        const [from] = /^\d{1,15}$/.exec(queryOf(request).get('from') ?? '') ?? []
        reply(response, 200, await this.#progress(from === undefined ? undefined : Number(from)))
      }
    })
  }

  get isWanted(): boolean {
    return this.#options.info()?.hasSetup === true
  }

  get isPending(): boolean {
    return this.isWanted && this.#result === undefined
  }

  /**
   * Runs the setup script. Resolves with the job's outcome if it fails, and rejects if the lease stops.
   * @param logFile the program's log
   */
  async run(logFile: string): Promise<Outcome | undefined> {
    const { network, self, info, files } = this.#options
    if (!this.isWanted) return undefined
    this.#begin()
    const { members } = network
    // With `--per-node`, each member has its own log and reports its own failure.
    const followed = info()?.isPerNode === true ? members.filter(({ peer }) => peer === self) : members
    const failed = Promise.withResolvers<Outcome>()
    const followers = followed.map(async (member) => {
      const failure = await this.#follow(member, logFile, followed.length > 1 ? rankPrefix(member) : '')
      if (failure !== undefined) failed.resolve(outcomeOf(failure, member.peer))
    })
    const outcome = await Promise.race([failed.promise, Promise.all(followers).then(() => undefined)])
    if (outcome !== undefined) return outcome
    const awaitedMembers = info()?.isReplacement === true ? [] : members
    for (const member of awaitedMembers) if (!followed.includes(member)) await this.#waitForSuccess(member)
    await this.#options.check.report()
    // Write the notes that the package check and the checkpoint restore have added.
    await files.beginLog(logFile)
    return undefined
  }

  /** Runs the script on a worker that joins a running job. Rejects if it fails. */
  async runHere(): Promise<void> {
    if (!this.isWanted) return
    this.#begin()
    await this.#running
    if (this.#result === undefined) throw new Error('the setup script did not finish')
    if (this.#result.failure === undefined) return
    const { detail, lastLines, reasonCode, diagnosis } = outcomeOf(this.#result.failure, this.#options.self)
    throw Object.assign(new Error([detail, ...lastLines].join('\n')), { reasonCode, diagnosis })
  }

  /** Stops waiting for a lost member. An elastic job continues without it. */
  lost(peer: PeerId): void {
    this.#lostPeers.add(peer)
  }

  /** Resolves once the lease's stop has ended the script. */
  async stopped(): Promise<void> {
    await this.#running
  }

  #begin(): void {
    const { program, saving, reports, signal } = this.#options
    const run = async (): Promise<void> => {
      signal.throwIfAborted()
      await writeFile(this.#logFile, '', { mode: 0o600 })
      const options = { ...this.#options, logFile: this.#logFile, wasEntered: () => this.wasEntered }
      const failure = (await new SetupScript(await program.setup(), options).run()) ?? (await this.#check())
      if (failure === undefined) {
        await this.#options.volumes.mountDefault()
        // Restore late: an earlier attempt's files are newer than those that the script writes.
        await unlessAborted(saving.restore(), signal)
        await this.#options.shared.open()
        saving.begin()
      }
      this.#result = { failure, logBytes: (await stat(this.#logFile)).size }
    }
    this.#running ??= reports
      .timeStep('setup', run)
      .catch((error: unknown) => reports.fail(EndCause.runtimeFailed, error))
  }

  /** The script may install packages, so they are checked after it. */
  async #check(): Promise<SetupFailure | undefined> {
    const error = await this.#options.check.run()
    if (error === undefined) return undefined
    const { differences = [] } = error.diagnosis ?? {}
    return { code: 1, summary: error.message, lastLines: [], oomKilled: false, differences }
  }

  async #follow(member: RankMember, logFile: string, prefix: string): Promise<SetupFailure | undefined> {
    const marksStderr = decodeFields(await this.#options.program.fetchEnv()).marksStderr
    for (let from = 0; ; ) {
      const { output, isOver, failure } = await this.#fetchProgress(member, from)
      if (isOver) return failure
      if (output === '') continue
      from += gapBytes(Buffer.from(output, 'latin1'), from) ?? output.length
      const lines = output.replace(/\n$/, '').split('\n')
      const bytes = Buffer.from(lines.map((line) => `${prefix}${line}\n`).join(''), 'latin1')
      await appendFile(logFile, marksStderr ? markAsStderr(bytes) : bytes)
    }
  }

  /** Waits until a member's script has succeeded. If it fails, the job ends, which aborts this wait. */
  async #waitForSuccess(member: RankMember): Promise<void> {
    for (;;) {
      const { isOver, failure } = await this.#fetchProgress(member, undefined)
      if (isOver && failure === undefined) return
      await pause(POLL_MS, this.#options.signal)
    }
  }

  /** Fetches a member's progress. Retries until the member responds or is declared lost. */
  async #fetchProgress({ peer, address }: RankMember, from: number | undefined): Promise<Progress> {
    const { self, jobApi, signal } = this.#options
    signal.throwIfAborted()
    if (peer === self) return await this.#progress(from)
    while (!this.#lostPeers.has(peer)) {
      try {
        const memberResponse = await jobApi.agent.ask(address, {
          method: 'GET',
          path: `/setup?from=${from ?? ''}`,
          signal
        })
        using _ = { [Symbol.dispose]: () => release(memberResponse) }
        return Progress.parse(
          JSON.parse(Buffer.from(await new ByteReader(memberResponse).all(8 * CHUNK_BYTES)).toString())
        )
      } catch {
        await pause(POLL_MS, signal)
      }
    }
    return { output: '', isOver: true }
  }

  /**
   * Returns this member's progress. If there is no new output, waits briefly first to throttle polling.
   * @param from the log offset, or undefined to skip the output
   */
  async #progress(from: number | undefined): Promise<Progress> {
    const result = this.#result
    const part = from === undefined ? '' : await this.#read(from)
    const completeLines = part.slice(0, part.lastIndexOf('\n') + 1)
    const output =
      completeLines === '' && (result !== undefined || part.length > MAX_PARTIAL_LINE_BYTES) ? part : completeLines
    if (output !== '') return { output, isOver: false }
    if (result === undefined) await pause(POLL_MS, this.#options.signal).catch(() => {})
    return { output, isOver: result !== undefined, failure: result?.failure }
  }

  async #read(from: number): Promise<string> {
    // Stop at the script's end: a background process that it started could write forever.
    const length = Math.max(0, Math.min(CHUNK_BYTES, (this.#result?.logBytes ?? Infinity) - from))
    let text = ''
    for await (const chunk of length === 0 ? [] : new LiveLog(this.#logFile, true).read(from)) {
      // A gap line is sent alone, and the unfinished line before it joins the gap.
      const gap = gapBytes(chunk, from + text.length)
      if (gap !== undefined) return text.includes('\n') ? text : gapLine(from, from + text.length + gap)
      text += chunk.toString('latin1')
      if (text.length >= length) break
    }
    return text.slice(0, length)
  }
}

function outcomeOf({ code, summary, lastLines, oomKilled, differences }: SetupFailure, peer: PeerId): Outcome {
  const cause = oomKilled ? EndCause.outOfMemory : EndCause.failed
  const why =
    differences === undefined
      ? { detail: SETUP_FAILURE + summary, reasonCode: ReasonCode.setupScript, diagnosis: { setupSummary: summary } }
      : { detail: summary, reasonCode: ReasonCode.strict, diagnosis: { differences } }
  return { cause, exitCode: code ?? KILLED_EXIT_CODE, signal: '', peer, ...why, lastLines }
}
