/** What a host and the process in a deputy's sandbox say to each other: HTTP/2 over that process's standard streams. */
import * as z from 'zod'
import type { Mandate } from '../jobs/projects/mandate.ts'

/** The hidden command that runs in the sandbox. */
export const DEPUTY_COMMAND = 'remote-deputy'
/** The variable with the host's peer ID. */
export const HOST_VARIABLE = 'DEPUTY_HOST'

/** All are POST requests of the host. */
export const ControlPath = {
  /** Has a `Start`. Responds once the node runs. */
  start: '/start',
  /** Has a newer mandate. */
  mandate: '/mandate',
  /** Has a `Usage`, and responds with a report. */
  report: '/report',
  /** Stops all work. Responds once the providers have ended it. */
  cancel: '/cancel',
  /** Stops the replicas of all services, because the deputy will not be back soon. Responds once they have ended. */
  release: '/release',
  /** Deletes all logins. */
  logout: '/logout',
  /** Carries the protocol of `--on`. */
  session: '/session',
  /** Has the `GuestHeader`s, and responds with a `GuestStatus`. The stream then carries the guest's HTTP requests. */
  guest: '/guest',
  /** Likewise for a connection to the deputy's port, without the headers. */
  port: '/port',
  /**
   * Only a client can open streams, so the host keeps one of these open. The deputy responds when it wants a connection,
   * and names the target in `TARGET_HEADER`. The stream then carries the response to CONNECT, and the connection.
   */
  tunnel: '/tunnel'
} as const

export const TARGET_HEADER = 'swarm-target'

/** A tunnel to this target carries one `DeputyRequest` to the host itself, and its response. */
export const HOST_TARGET = 'host'

export const DeputyRequestSchema = z.discriminatedUnion('type', [
  /** The host responds with a `Via`. */
  z.object({ type: z.literal('via') }),
  /** Takes a port of the host, instead of a former one. The host responds with a `PortResponse`. */
  z.object({ type: z.literal('open-port'), port: z.int().min(0).max(65_535) }),
  z.object({ type: z.literal('close-port') })
])
export type DeputyRequest = z.infer<typeof DeputyRequestSchema>

export const PortResponseSchema = z.union([
  z.object({ network: z.object({ host: z.string(), port: z.int() }) }),
  /** A clause that follows "the host". */
  z.object({ refusal: z.string() })
])
export type PortResponse = z.infer<typeof PortResponseSchema>

export const GuestHeader = { key: 'swarm-key', peer: 'swarm-peer', deputy: 'swarm-deputy' } as const
export const GuestStatus = { admitted: 200, refused: 403, unavailable: 503 } as const

export interface Start {
  mandate: Mandate
  quotaBytes: number
}

export interface Usage {
  usedBytes: number
  /** Until then, no result is deleted for its age. */
  keepsUntil?: number | undefined
}

/** One slow reader must not stall the other streams, so the connection's window is far larger than a stream's. */
export const CONNECTION_WINDOW_BYTES = 64 << 20
export const CONTROL_OPTIONS = {
  maxSessionMemory: 64,
  settings: { initialWindowSize: 256 << 10 },
  // Each connection that a guest drops resets a stream. By default, a thousand of those end the session, and the deputy.
  streamResetBurst: 1_000_000,
  streamResetRate: 1_000_000
}
