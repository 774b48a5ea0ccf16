/**
 * Has the home router forward ports of this node, if it does so on request (NAT-PMP or UPnP).
 *
 * Forwardings last 20 minutes and are renewed every 10, so that those of a crashed node end by themselves. Some routers
 * only know permanent ones. Therefore a file names what was asked for, and the next start gives that back.
 */
import type * as z from 'zod'
import { rm, writeFile } from 'node:fs/promises'
import type { Endpoint } from '../../../../protocol/messages/messages.ts'
import { ipKind } from '../../ip-kinds.ts'
import { reasonOf } from '../errors.ts'
import { natPmp } from './nat-pmp.ts'
import { defaultGateway, type Forwarding, type Protocol, type Router } from './router.ts'
import { findUpnp } from './upnp.ts'
import { Queue } from '../../../core/turns.ts'
import { within } from '../../../core/waiting.ts'
import { readJson } from '../../../core/text/json.ts'
import type { PortMappingSchema } from '../../schema.ts'

const LIFETIME_SECONDS = 1200
const RENEW_MS = 600_000
const RETRY_MS = 60_000
/** How long a router may take to be found, and to answer a request after that. */
const FIND_MS = 4000
const NAT_PMP_MS = 1000
const REQUEST_MS = 3000
/** How long `open` waits. The router may still answer later. */
const OPEN_MS = 1000
/** How long a stopping node waits for the router. */
const STOP_MS = 1500

/** The state of port mapping at the router. */
export type PortMappingView = z.infer<typeof PortMappingSchema>

export interface PortMapperOptions {
  /** Names the forwardings that were asked for, until they are given back. */
  file: string
  /** For tests. */
  gateway?: () => Promise<string | undefined>
  /** For tests. */
  find?: (gateway: string, signal: AbortSignal) => Promise<Router>
}

interface Mapping extends Forwarding {
  /** By the wall clock, which also runs while a laptop sleeps. 0 if the router has not forwarded the port yet. */
  openUntilAt: number
}

type Key = Pick<Forwarding, 'protocol' | 'port'>
const keyOf = ({ protocol, port }: Key): string => `${protocol} ${port}`

/** Asks for nothing before the first `open`. Nothing here rejects: a node works without its router's help. */
export class PortMapper {
  #options: PortMapperOptions
  #mappings = new Map<string, Mapping>()
  #view: PortMappingView = { state: 'asking' }
  /** Found once between two renewals, so that a router that never answers is not waited for again. */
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

  /** The public address that leads to a port of this host. Undefined if the router does not forward it. */
  endpoint(protocol: Protocol, port: number): Endpoint | undefined {
    const { externalPort, openUntilAt } = this.#mappings.get(keyOf({ protocol, port })) ?? { openUntilAt: 0 }
    const { externalAddress } = this.#view
    if (externalPort === undefined || externalAddress === undefined || openUntilAt <= Date.now()) return undefined
    return { address: externalAddress, port: externalPort }
  }

  /** Has a port forwarded until `close`. Resolves with its public address, or within a second with undefined. */
  async open(protocol: Protocol, port: number): Promise<Endpoint | undefined> {
    const known = this.endpoint(protocol, port)
    if (known !== undefined || this.#stopping.signal.aborted) return known
    const mapping = { protocol, port, externalPort: port, openUntilAt: 0 }
    this.#mappings.set(keyOf(mapping), mapping)
    const opened = this.#enqueue(async () => void (await this.#forward(mapping)))
    this.#renewIn(RENEW_MS)
    await within(OPEN_MS, opened)
    return this.endpoint(protocol, port)
  }

  async close(protocol: Protocol, port: number): Promise<void> {
    const mapping = this.#mappings.get(keyOf({ protocol, port }))
    if (mapping === undefined) return
    this.#mappings.delete(keyOf(mapping))
    await this.#enqueue(async () => await this.#unmap([mapping]))
  }

  /** Gives all ports back, as far as the router answers in time. */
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

  #renewIn(ms: number): void {
    if (this.#stopping.signal.aborted) return
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.renew(), ms).unref()
  }

  /** Asks for all ports again. Call it if the router's address may have changed. */
  async renew(): Promise<void> {
    await this.#enqueue(async () => await this.#renew())
  }

  async #renew(): Promise<void> {
    this.#router = undefined
    let allRenewed = true
    for (const mapping of this.#mappings.values()) allRenewed = (await this.#forward(mapping)) && allRenewed
    // Ports that are still open get more than one chance before they end.
    const isAtRisk = !allRenewed && [...this.#mappings.values()].some(({ openUntilAt }) => openUntilAt > Date.now())
    this.#renewIn(isAtRisk ? RETRY_MS : RENEW_MS)
  }

  /** Returns whether the router forwards the port now. */
  async #forward(mapping: Mapping): Promise<boolean> {
    const router = await (this.#router ??= this.#find())
    if (router === undefined || this.#mappings.get(keyOf(mapping)) !== mapping) return false
    try {
      // The router may forward a port and its answer be lost, so the file names the port before.
      await this.#record()
      mapping.externalPort = await router.forward(mapping, LIFETIME_SECONDS, this.#within(REQUEST_MS))
      mapping.openUntilAt = Date.now() + LIFETIME_SECONDS * 1000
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
      const router = await (this.#options.find ?? findRouter)(gateway, this.#within(FIND_MS))
      const externalAddress = await router.externalAddress(this.#within(REQUEST_MS))
      const isPublic = ipKind(externalAddress) === 'public'
      this.#view = { state: isPublic ? 'works' : 'behind-another', method: router.method, externalAddress }
      if (!isPublic) return undefined
      await this.#unmapLeftovers(router)
      return router
    } catch (error) {
      // An address that was known may still lead here, until its forwarding ends.
      this.#view = { ...this.#view, state: 'none', why: reasonOf(error) }
      return undefined
    }
  }

  #within(ms: number): AbortSignal {
    return AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(ms)])
  }

  async #unmap(mappings: readonly Forwarding[]): Promise<void> {
    const router = await this.#router
    if (router === undefined || mappings.length === 0) return
    const signal = AbortSignal.timeout(REQUEST_MS)
    const failures: unknown[] = []
    // A router refuses to give back what it has forgotten. The other ports are given back all the same.
    for (const mapping of mappings) await router.remove(mapping, signal).catch((error: unknown) => failures.push(error))
    // The file still names what the next start has to give back.
    if (failures.length === 0) await this.#record()
  }

  /** Gives back what this node had before it crashed. */
  async #unmapLeftovers(router: Router): Promise<void> {
    const left = await readJson<Forwarding[]>(this.#options.file)
    for (const mapping of Array.isArray(left) ? left : [])
      if (
        Number.isInteger(mapping.port) &&
        Number.isInteger(mapping.externalPort) &&
        !this.#mappings.has(keyOf(mapping))
      )
        await router.remove(mapping, this.#within(REQUEST_MS)).catch(() => {})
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
