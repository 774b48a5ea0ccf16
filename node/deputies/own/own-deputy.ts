/** This user's deputy, as her own node sees it: which host runs it, and what it reported last. */
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../core/given.ts'
import { readState, writeState } from '../../core/state/state-files.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { Outbox } from '../../jobs/peer-requests/outbox.ts'
import { DeputyError, DeputyErrorCode } from '../errors.ts'
import type { HostRequest, HostResponse } from '../wire.ts'
import { askHost, type HostReply } from './host-request.ts'
import { askOffer, findHost, findOffers } from './hosts.ts'
import { type CheckedJob, findDrawback, findRefusal, findUnpayable } from './obstacles.ts'
import type { DeputyView, Host, HostOffer, LoggedOutHost, LoginAnswers } from './schema.ts'
import { expiryWarnings, lossWarning, lostWork } from './warnings.ts'
import { OLDEST_RELEASE } from '../../core/release.ts'

const SYNC_INTERVAL_MS = 5 * MINUTE_MS
/** A new ban should reach the deputy soon after its host is back. */
const RETRY_MS = 15_000
const REQUEST_TIMEOUT_MS = 20_000
/** Includes the start of the deputy's node on a busy host. */
const SESSION_TIMEOUT_MS = 90_000

interface Chosen
  extends Pick<
    DeputyView,
    'host' | 'since' | 'seenAt' | 'terms' | 'usedBytes' | 'report' | 'deletedAt' | 'lost' | 'logins'
  > {
  /** Set until the host has confirmed that the deputy has no logins. */
  owesLogout?: boolean
  /** Whether a session may have submitted work since the report. */
  hasNewerWork?: boolean
  /** What was lost when the host deleted the deputy. */
  loss?: string | undefined
}

interface Saved {
  deputy?: Chosen | undefined
  /** Former hosts that have not heard of the removal. */
  untold: PeerId[]
}

export interface OwnDeputyOptions {
  node: SwarmNode
  dataDir: string
  now?: () => number
  /** Called when the deputy has been removed or lost, and at the start if there is none. Must not reject. */
  onGone?: () => Promise<void>
}

export class OwnDeputy {
  readonly #node: SwarmNode
  readonly #file: string
  readonly #now: () => number
  readonly #onGone: () => Promise<void>
  readonly #closing = new AbortController()
  readonly #removals = new Outbox(() =>
    this.#saved.untold.map((peer) => ({ id: peer, send: async () => await this.#tellFormerHost(peer) }))
  )
  readonly #logouts = new Outbox(() => {
    const { deputy } = this.#saved
    return deputy?.owesLogout === true ? [{ id: 'logout', send: async () => await this.#tellLogout(deputy.host) }] : []
  })
  #saved: Saved
  #status: Pick<DeputyView, 'state' | 'why'> = { state: 'silent', why: 'has not responded yet' }
  #syncing: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined

  constructor({ node, dataDir, now = Date.now, onGone = async () => {} }: OwnDeputyOptions) {
    this.#node = node
    this.#file = join(dataDir, 'deputy.json')
    this.#now = now
    this.#onGone = onGone
    this.#saved = readState<Saved>(this.#file) ?? { untold: [] }
  }

  start(): void {
    const unsubscribe = this.#node.mandates.onChange(() => void this.#syncAgain())
    this.#closing.signal.addEventListener('abort', unsubscribe)
    // The node may have stopped in the middle of `use` or `remove`.
    if (this.#saved.deputy === undefined) {
      void this.#node.mandates.revoke().catch(() => {})
      void this.#onGone()
    }
    this.#removals.start()
    this.#logouts.start()
    void this.#sync()
  }

  close(): void {
    this.#closing.abort()
    clearTimeout(this.#timer)
    this.#removals.stop()
    this.#logouts.stop()
  }

  /**
   * Undefined if the user has no deputy.
   * @param waitMs how long to wait for a new report; with 0, the host is not asked
   */
  async view(waitMs = 0): Promise<DeputyView | undefined> {
    if (this.#saved.deputy === undefined) return undefined
    const askedAt = this.#now()
    if (waitMs > 0) await settleWithin(waitMs, this.#sync())
    if (this.#saved.deputy === undefined) return undefined
    const { hasNewerWork: _, owesLogout, loss, ...deputy } = this.#saved.deputy
    const isLate = waitMs > 0 && deputy.seenAt < askedAt && this.#syncing !== undefined
    const warnings = [...(loss === undefined ? [] : [loss]), ...expiryWarnings(deputy.host, deputy.report, this.#now())]
    if (owesLogout === true)
      warnings.push(`${deputy.host.name} has not confirmed your logout, and may still have logins`)
    return { ...deputy, ...(isLate ? { state: 'silent', why: 'does not respond' } : this.#status), warnings }
  }

  /** The former hosts that may still have a deputy. */
  untoldHosts(): Host[] {
    return this.#saved.untold.map((peer) => {
      const { friends, members } = this.#node.people.contacts
      return { peer, name: friends[peer] ?? members?.[peer] ?? peer }
    })
  }

  /** @param host the only machine to ask */
  async offers({ host, waitMs }: { host?: string | undefined; waitMs?: number | undefined }): Promise<HostOffer[]> {
    if (host === undefined) return await findOffers(this.#node, waitMs)
    return [await askOffer(this.#node, await findHost(this.#node, host))]
  }

  /**
   * Why the jobs must stay on this machine, as a clause that follows "because".
   * @param isChosen they must go to the deputy, so only a prohibition counts
   * @throws DeputyError
   */
  async findObstacle(jobs: readonly CheckedJob[], isChosen: boolean, isService = false): Promise<string | undefined> {
    const deputy = this.#chosen()
    const refusal = jobs.map((job) => findRefusal(this.#node, deputy, job)).find(Boolean)
    if (refusal !== undefined || (isChosen && !isService)) return refusal
    const find = isChosen ? findUnpayable : findDrawback
    return (await Promise.all(jobs.map(async (job) => await find(this.#node, job)))).find(Boolean)
  }

  /** Has the host create the deputy. The caller has obtained the user's consent. @throws DeputyError */
  async use(hostName: string): Promise<void> {
    const host = await findHost(this.#node, hostName)
    const { deputy: earlier, untold } = this.#saved
    if (earlier !== undefined && earlier.host.peer !== host.peer)
      throw new DeputyError(
        DeputyErrorCode.refused,
        `your deputy is on ${earlier.host.name}; collect its results, and then run: swarm deputy remove`
      )
    // The former deputy has a revoked key.
    if (untold.includes(host.peer)) {
      await this.#ask(host, { type: 'remove' })
      this.#markTold(host.peer)
      // A late removal must not delete the new deputy.
      await this.#removals.idle()
    }
    const response = await this.#create(host)
    this.#save({
      deputy: { since: this.#now(), seenAt: this.#now(), ...earlier, host, loss: undefined, lost: undefined },
      untold: this.#saved.untold.filter((peer) => peer !== host.peer)
    })
    await this.#record(host, response)
    this.#schedule()
  }

  /** A host that did not become hers has seen the key, so the next one gets another. */
  async #create(host: Host): Promise<HostResponse> {
    const { mandates } = this.#node
    let response: HostResponse | undefined
    try {
      response = (await this.#ask(host, { type: 'use', mandate: mandates.issue() })).response
      checkAccepted(host, response)
      return response
    } catch (error) {
      if (this.#saved.deputy !== undefined) throw error
      // A host that was silent or is outdated may have created the deputy.
      if (response === undefined || this.#node.facilities.p2p.outdated.has(host.peer))
        this.#save({ untold: [...new Set([...this.#saved.untold, host.peer])] })
      await mandates.revoke()
      throw error
    }
  }

  /**
   * Revokes the deputy's key, and has the host delete it, now or once it can be reached.
   * @throws DeputyError
   */
  async remove(): Promise<{ host: Host; isDeleted: boolean }> {
    const { host } = this.#chosen()
    this.#save({ untold: [...this.#saved.untold, host.peer] })
    // The deputy needs its key to stop its jobs.
    await this.#removals.flush()
    await this.#node.mandates.revoke()
    await this.#onGone()
    this.#schedule()
    return { host, isDeleted: !this.#saved.untold.includes(host.peer) }
  }

  /** Records which kinds of login the user lets the host have. @throws DeputyError */
  allowLogins(answers: LoginAnswers): void {
    const deputy = this.#chosen()
    this.#save({ ...this.#saved, deputy: { ...deputy, logins: { ...deputy.logins, ...answers } } })
  }

  /**
   * Withdraws the user's answers, and has the deputy delete all logins, now or once it can be reached.
   * @returns its host, and the former hosts that may still have a deputy
   */
  async logOut(): Promise<LoggedOutHost[]> {
    const { deputy } = this.#saved
    if (deputy !== undefined) this.#save({ ...this.#saved, deputy: { ...deputy, logins: undefined, owesLogout: true } })
    await settleWithin(REQUEST_TIMEOUT_MS, Promise.all([this.#logouts.flush(), this.#removals.flush()]))
    const former = this.untoldHosts().map((host) => ({ ...host, isConfirmed: false }))
    const current = this.#saved.deputy
    return current === undefined ? former : [{ ...current.host, isConfirmed: current.owesLogout !== true }, ...former]
  }

  async #tellLogout(host: Host): Promise<void> {
    const { response } = await this.#ask(host, { type: 'logout' })
    // Any other refusal means that the host has no deputy of hers.
    if (response.refusal?.code === 'failed') checkAccepted(host, response)
    if (this.#saved.deputy?.host.peer === host.peer) this.#update({ owesLogout: false })
  }

  /** Starts the deputy, and returns a connection for the protocol of `--on`. @throws DeputyError */
  async openSession(): Promise<Duplex> {
    const { host } = this.#chosen()
    // A late logout must not delete the logins of new work.
    if (this.#chosen().owesLogout === true) await this.#tellLogout(host)
    await this.#logouts.idle()
    const { response, session } = await this.#askDeputy(host, 'session')
    checkAccepted(host, response)
    const connection = session as Duplex
    this.#update({ hasNewerWork: true })
    // The report then has what the command submitted, even if the host goes down before the next `swarm ps`.
    return connection.once('close', () => void this.#syncAgain())
  }

  /** A deputy that the host no longer has is created again, since the user's consent stands. */
  async #askDeputy(host: Host, type: 'sync' | 'session'): Promise<HostReply> {
    const ask = async (kind: 'use' | typeof type): Promise<HostReply> => {
      const reply = await this.#ask(host, { type: kind, mandate: this.#node.mandates.issue() })
      await this.#record(host, reply.response)
      return reply
    }
    const reply = await ask(type)
    if (type === 'sync' || reply.response.refusal?.code !== 'unknown') return reply
    checkAccepted(host, (await ask('use')).response)
    return await ask(type)
  }

  async #ask(host: Host, request: HostRequest): Promise<HostReply> {
    const timeoutMs = ['session', 'logout'].includes(request.type) ? SESSION_TIMEOUT_MS : REQUEST_TIMEOUT_MS
    try {
      const limits = { timeoutMs, signal: this.#closing.signal }
      const reply = await askHost(this.#node.peerServices, host.peer, request, limits)
      const version = this.#node.facilities.p2p.outdated.get(host.peer)
      return version === undefined || request.type === 'remove' ? reply : asOutdated(reply, version)
    } catch (cause) {
      if (host.peer === this.#saved.deputy?.host.peer) this.#status = { state: 'silent', why: 'does not respond' }
      throw new DeputyError(DeputyErrorCode.unreachable, `${host.name} does not respond`, { cause })
    }
  }

  async #record(host: Host, { refusal, isRunning, terms, usedBytes, report }: HostResponse): Promise<void> {
    const { deputy } = this.#saved
    if (deputy?.host.peer !== host.peer) return
    const isGone = refusal?.code === 'unknown' || refusal?.code === 'not-allowed'
    const isReplaced = report !== undefined && deputy.report !== undefined && report.peer !== deputy.report.peer
    const hasRun = deputy.report !== undefined || deputy.hasNewerWork === true
    const isLost = (isGone || isReplaced) && hasRun
    if (isLost) {
      const loss = lossWarning(host, deputy.report, deputy.hasNewerWork === true) ?? deputy.loss
      const lost = [...(deputy.lost ?? []), ...lostWork(deputy.report)]
      this.#update({ loss, lost, deletedAt: this.#now(), report: undefined, usedBytes: undefined, hasNewerWork: false })
    }
    const isRefused = refusal !== undefined && refusal.code !== 'unknown'
    this.#status = isRefused ? { state: 'refused', why: refusal.message } : { state: isRunning ? 'running' : 'idle' }
    const news = omitUndefined({ terms, usedBytes, report })
    this.#update({ ...news, seenAt: this.#now(), ...(report !== undefined && { hasNewerWork: false }) })
    if (isLost) await this.#onGone()
  }

  /** For a change that a sync in progress may have missed. */
  async #syncAgain(): Promise<void> {
    await this.#syncing
    await this.#sync()
  }

  /** Never rejects: the status says what went wrong. */
  async #sync(): Promise<void> {
    const { deputy } = this.#saved
    if (deputy === undefined) return
    this.#syncing ??= this.#askDeputy(deputy.host, 'sync')
      .catch(() => {})
      .then(() => {
        this.#syncing = undefined
        this.#schedule()
      })
    await this.#syncing
  }

  #schedule(): void {
    clearTimeout(this.#timer)
    if (this.#closing.signal.aborted || this.#saved.deputy === undefined) return
    const isSilent = this.#status.state === 'silent'
    this.#timer = setTimeout(() => void this.#sync(), isSilent ? RETRY_MS : SYNC_INTERVAL_MS).unref()
  }

  async #tellFormerHost(peer: PeerId): Promise<void> {
    const { response } = await this.#ask({ peer, name: peer }, { type: 'remove' })
    if (response.refusal?.code !== 'failed') this.#markTold(peer)
  }

  #markTold(host: PeerId): void {
    this.#save({ ...this.#saved, untold: this.#saved.untold.filter((peer) => peer !== host) })
  }

  #chosen(): Chosen {
    if (this.#saved.deputy !== undefined) return this.#saved.deputy
    throw new DeputyError(DeputyErrorCode.unknown, 'you have no deputy; `swarm deputy hosts` lists who would run one')
  }

  #update(changes: Partial<Chosen>): void {
    const { deputy } = this.#saved
    if (deputy === undefined) return
    this.#saved = { ...this.#saved, deputy: { ...deputy, ...changes } }
    try {
      writeState(this.#file, this.#saved)
    } catch {
      // A full disk must not hide the deputy's work. The next response is saved again.
    }
  }

  #save(saved: Saved): void {
    writeState(this.#file, saved)
    this.#saved = saved
  }
}

/** An outdated host still gets the user's bans, and reports her work, but no command can use it. */
function asOutdated({ response, session }: HostReply, version: string): HostReply {
  session?.destroy()
  const message = `runs Swarm ${version}, and needs \`swarm update\` to ${OLDEST_RELEASE}; your work waits there meanwhile`
  return { response: { ...response, refusal: response.refusal ?? { code: 'failed', message } } }
}

function checkAccepted({ name }: Host, { refusal }: HostResponse): void {
  if (refusal !== undefined) throw new DeputyError(DeputyErrorCode.refused, `${name} ${refusal.message}`)
}
