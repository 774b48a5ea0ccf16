/**
 * Transition tables for a tunnel, for a gang (a job's members) as its lead tracks it, and for the backup copy of a
 * result.
 */
import { statesOf, transitions } from '../states.ts'

/**
 * The phases of a tunnel (see `TunnelPhase`) and the events that advance them.
 * - `opened`: the peer was added to the WireGuard device.
 * - `packet`: the first authenticated packet arrived.
 *
 * Only the phase `open` has a timeout (`TUNNEL_MS`), because both sides are ready by then. Earlier phases last until
 * the member withdraws.
 */
export const TUNNEL_TRANSITIONS = transitions({
  waiting: { offered: 'opening' },
  offering: { answered: 'opening' },
  opening: { opened: 'open', packet: 'up' },
  open: { packet: 'up' },
  up: {}
})
/** `waiting`: the responder has no TunnelOffer yet. `open`: the peer is configured. `up`: packets arrive. */
export const TunnelPhase = statesOf(TUNNEL_TRANSITIONS)
export type TunnelPhase = keyof typeof TunnelPhase
export type TunnelEvent = keyof (typeof TUNNEL_TRANSITIONS)[TunnelPhase]

/**
 * No transition leads back to `running`, because the program starts at most once per attempt (I7). How each phase ends
 * if nothing else happens:
 * - `forming`, `running`: the timer of the lead's own lease ends the attempt
 * - `finishing`: the lead stops waiting for members after 60 s; an attempt that never started closes after
 *   `retentionMs`
 * - `keeping` (downloading the members' outputs): retried every 60 s; closes after `retentionMs`
 * - `serving`: closes after `retentionMs`
 * - `closed`: is forgotten after 10 min
 */
export const GANG_TRANSITIONS = transitions({
  forming: { start: 'running', outcome: 'finishing' },
  running: { outcome: 'finishing' },
  finishing: { collected: 'keeping', close: 'closed' },
  keeping: { kept: 'serving', close: 'closed' },
  serving: { close: 'closed' },
  closed: { forget: 'forgotten' },
  forgotten: {}
})
/** The phases of a gang. `serving`: the Result was sent and its files can be fetched. */
export const GangPhase = statesOf(GANG_TRANSITIONS)
export type GangPhase = keyof typeof GangPhase
export type GangEvent = keyof (typeof GANG_TRANSITIONS)[GangPhase]

/** A copy that was removed is not created again. */
export const COPY_TRANSITIONS = transitions({
  fetching: { kept: 'kept', drop: 'dropped' },
  kept: { drop: 'dropped' },
  dropped: {}
})
/** The phases of a copy. Each ends after `retentionMs` at the latest. */
export const CopyPhase = statesOf(COPY_TRANSITIONS)
export type CopyPhase = keyof typeof CopyPhase
