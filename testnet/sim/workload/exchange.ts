/** Models the time that a job's members spend exchanging data, such as gradients, between training steps. */

import type { NodeClass } from '../scenario/scenario.ts'

/**
 * The duration of one ring all-reduce, as in NCCL and Gloo. Each member sends and receives almost twice the data, and
 * the slowest link is the bottleneck. A single member exchanges nothing.
 */
export function exchangeMs(bytes: number, slowestBytesPerMs: number, members: number): number {
  return members < 2 ? 0 : (2 * bytes * (members - 1)) / members / slowestBytesPerMs
}

/** A program's effective speed including data exchange, given its speed `pace` without it. */
export function withExchange(pace: number, everyMs: number, exchangeDurationMs: number): number {
  return everyMs / (everyMs / pace + exchangeDurationMs)
}

/** The lower of a node's uplink and downlink bandwidth, since in a ring each member sends as much as it receives. */
export function linkBytesPerMs({
  upBytesPerMs,
  downBytesPerMs
}: Pick<NodeClass, 'upBytesPerMs' | 'downBytesPerMs'>): number {
  return Math.min(upBytesPerMs, downBytesPerMs)
}
