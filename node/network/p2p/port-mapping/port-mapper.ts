/**
 * Requests port mappings from the router, over NAT-PMP or UPnP.
 *
 * Mappings last at most 20 minutes and are renewed within half of their lifetime, so those of a crashed node expire. Some
 * routers support only permanent mappings, so they are also recorded in a file, and the next start deletes any leftovers.
 */
import type * as z from 'zod'
import { rm, writeFile } from 'node:fs/promises'
import type { Endpoint } from '../../../../protocol/messages/messages.ts'
import { ipKind } from '../../ip-kinds.ts'
import { reasonOf } from '../errors.ts'
import { natPmp } from './nat-pmp.ts'
import { defaultGateway, type PortMapping, type Protocol, type Router } from './router.ts'
import { findUpnp } from './upnp.ts'
import { Queue } from '../../../core/queues.ts'
import { within } from '../../../core/waiting.ts'
import type { PortMappingSchema } from '../../schema.ts'
import { readState } from '../../../core/state/state-files.ts'

const LIFETIME_SECONDS = 1200
const RENEW_MS = 600_000
/** A router forgets its mappings when it restarts. With NAT-PMP, renewing one costs no more than asking about that. */
const NAT_PMP_RENEW_MS = 60_000
const RETRY_MS = 60_000
const MIN_RENEW_MS = 500
/** Timeouts for router discovery, the NAT-PMP probe, and each later request. */
const FIND_MS = 4000
const NAT_PMP_MS = 1000
const REQUEST_MS = 3000
/** How long `open` waits. The router may still respond later. */
const OPEN_MS = 1000
/** How long a stopping node waits for the router. */
const STOP_MS = 1500

/** The port mapping status that users see. */
export type PortMappingView = z.infer<typeof PortMappingSchema>

export interface PortMapperOptions {
  /** The file that records the requested mappings until they are deleted. */
  file: string
  /** For tests. */
  gateway?: () => Promise<string | undefined>
  /** For tests. */
  find?: (gateway: string, signal: AbortSignal) => Promise<Router>
}

interface Mapping extends PortMapping {
  /** The expiry, on the wall clock because that keeps running during suspend. 0 until the port is mapped. */
  openUntilAt: number
}

type Key = Pick<PortMapping, 'protocol' | 'port'>
const keyOf = ({ protocol, port }: Key): string => `${protocol} ${port}`

/** Sends nothing before the first `open`. No method rejects, because a node also works without port mappings. */
export class PortMapper {
  #options: PortMapperOptions
  #mappings = new Map<string, Mapping>()
  #view: PortMappingView = { state: 'asking' }
  /** Cached until the next renewal, so that an unresponsive router costs only one timeout. */
  #router: Promise<Router | undefined> | undefined
  /** One request at a time, because small routers drop the others. */
  #requests = new Queue()
  #timer: NodeJS.Timeout | undefined
  #stopping = new AbortController()

  constructor(options: PortMapperOptions) {
    this.#options = options
  }

  get view(): PortMappingView {
    return this.#view
  }

  /** The public endpoint that is mapped to a local port, if any. */
  endpoint(protocol: Protocol, port: number): Endpoint | undefined {
    const { externalPort, openUntilAt } = this.#mappings.get(keyOf({ protocol, port })) ?? { openUntilAt: 0 }
    const { externalAddress } = this.#view
    if (externalPort === undefined || externalAddress === undefined || openUntilAt <= Date.now()) return undefined
    return { address: externalAddress, port: externalPort }
  }

  /** Maps a port until `close`. Resolves with its public endpoint, or with undefined after at most a second. */
  async open(protocol: Protocol, port: number): Promise<Endpoint | undefined> {
    const existing = this.endpoint(protocol, port)
    if (existing !== undefined || this.#stopping.signal.aborted) return existing
    const mapping = { protocol, port, externalPort: port, openUntilAt: 0 }
    this.#mappings.set(keyOf(mapping), mapping)
    const opened = this.#enqueue(async () => {
      await this.#forward(mapping)
      this.#renewWithin(RENEW_MS)
    })
    await within(OPEN_MS, opened)
    return this.endpoint(protocol, port)
  }

  async close(protocol: Protocol, port: number): Promise<void> {
    const mapping = this.#mappings.get(keyOf({ protocol, port }))
    if (mapping === undefined) return
    this.#mappings.delete(keyOf(mapping))
    await this.#enqueue(async () => await this.#unmap([mapping]))
  }

  /** Deletes all mappings, waiting at most `STOP_MS` for the router. */
  async stop(): Promise<void> {
    clearTimeout(this.#timer)
    this.#stopping.abort(new Error('this node is stopping'))
    const mappings = [...this.#mappings.values()]
    this.#mappings.clear()
    await within(
      STOP_MS,
      this.#enqueue(async () => await this.#unmap(mappings))
    )
  }

  async #enqueue(work: () => Promise<void>): Promise<void> {
    await this.#requests.run(work).catch(() => {})
  }

  /** Renews after `maxMs`, or earlier if a mapping is then more than halfway to its expiry (RFC 6886, 3.3). */
  #renewWithin(maxMs: number): void {
    if (this.#stopping.signal.aborted) return
    const halves = [...this.#mappings.values()].map(({ openUntilAt }) => (openUntilAt - Date.now()) / 2)
    const limits = halves.filter((half) => half > 0)
    if (limits.length > 0 && this.#view.method === 'NAT-PMP') limits.push(NAT_PMP_RENEW_MS)
    const ms = Math.max(MIN_RENEW_MS, Math.min(maxMs, ...limits))
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.renew(), ms).unref()
  }

  /** Renews all mappings. Call it if the router's address may have changed. */
  async renew(): Promise<void> {
    await this.#enqueue(async () => await this.#renew())
  }

  async #renew(): Promise<void> {
    this.#router = undefined
    let allRenewed = true
    for (const mapping of this.#mappings.values()) allRenewed = (await this.#forward(mapping)) && allRenewed
    // After a failed renewal, retry sooner, while the mappings are still valid.
    const isAtRisk = !allRenewed && [...this.#mappings.values()].some(({ openUntilAt }) => openUntilAt > Date.now())
    this.#renewWithin(isAtRisk ? RETRY_MS : RENEW_MS)
  }

  /** Returns whether the router forwards the port now. */
  async #forward(mapping: Mapping): Promise<boolean> {
    const router = await (this.#router ??= this.#find())
    if (router === undefined || this.#mappings.get(keyOf(mapping)) !== mapping) return false
    try {
      // Record the port first: the router may create the mapping even if its reply is lost.
      await this.#record()
      const grant = await router.forward(mapping, LIFETIME_SECONDS, this.#timeoutSignal(REQUEST_MS))
      mapping.openUntilAt = Date.now() + Math.min(grant.lifetimeSeconds, LIFETIME_SECONDS) * 1000
      if (grant.lifetimeSeconds === 0) throw new Error('the router refused: it granted a lifetime of 0 seconds')
      mapping.externalPort = grant.externalPort
      await this.#record()
      return true
    } catch (error) {
      this.#view = { ...this.#view, state: 'none', why: reasonOf(error) }
      return false
    }
  }

  async #find(): Promise<Router | undefined> {
    try {
      const gateway = await (this.#options.gateway ?? defaultGateway)()
      if (gateway === undefined) throw new Error('this machine has no default route')
      const router = await (this.#options.find ?? findRouter)(gateway, this.#timeoutSignal(FIND_MS))
      const externalAddress = await router.externalAddress(this.#timeoutSignal(REQUEST_MS))
      const isPublic = ipKind(externalAddress) === 'public'
      this.#view = { state: isPublic ? 'works' : 'behind-another', method: router.method, externalAddress }
      if (!isPublic) return undefined
      await this.#unmapLeftovers(router)
      return router
    } catch (error) {
      // Keep the external address, because existing mappings may work until they expire.
      this.#view = { ...this.#view, state: 'none', why: reasonOf(error) }
      return undefined
    }
  }

  #timeoutSignal(ms: number): AbortSignal {
    return AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(ms)])
  }

  async #unmap(mappings: readonly PortMapping[]): Promise<void> {
    const router = await this.#router
    if (router === undefined || mappings.length === 0) return
    const signal = AbortSignal.timeout(REQUEST_MS)
    const failures: unknown[] = []
    // Deleting a mapping that the router has forgotten fails. Continue with the others.
    for (const mapping of mappings) await router.remove(mapping, signal).catch((error: unknown) => failures.push(error))
    // After a failure, leave the file as it is, so that the next start retries.
    if (failures.length === 0) await this.#record()
  }

  /** Deletes the mappings that a crashed run left behind. */
  async #unmapLeftovers(router: Router): Promise<void> {
    for (const mapping of readState<PortMapping[]>(this.#options.file, 'forwarded-ports.json') ?? [])
      if (!this.#mappings.has(keyOf(mapping)))
        await router.remove(mapping, this.#timeoutSignal(REQUEST_MS)).catch(() => {})
  }

  async #record(): Promise<void> {
    const mappings = [...this.#mappings.values()].map(({ protocol, port, externalPort }) => ({
      protocol,
      port,
      externalPort
    }))
    if (mappings.length === 0) await rm(this.#options.file, { force: true })
    else await writeFile(this.#options.file, JSON.stringify(mappings), { mode: 0o600 })
  }
}

/** NAT-PMP takes one datagram each way, so it is tried first. */
async function findRouter(gateway: string, signal: AbortSignal): Promise<Router> {
  const router = natPmp(gateway)
  try {
    await router.externalAddress(AbortSignal.any([signal, AbortSignal.timeout(NAT_PMP_MS)]))
    return router
  } catch {
    return await findUpnp(gateway, signal)
  }
}
