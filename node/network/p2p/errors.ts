/** Network error types, and readable messages for libp2p's errors. */
import { errorsWith, SwarmError } from '../../../protocol/errors.ts'

/** A peer could not be reached. `tried` has each address or step with its error. */
export class UnreachableError extends SwarmError {
  readonly peer: string
  readonly tried: string[]

  constructor(peer: string, tried: string[], options?: { cause?: unknown }) {
    const details = tried.length === 0 ? 'no address is known for it' : tried.join('; ')
    super('UnreachableError', 'ERR_UNREACHABLE', `cannot reach ${peer}: ${details}`, options)
    this.peer = peer
    this.tried = tried
  }
}

/** A peer's message cannot be decoded, or has a value that is not accepted. */
export class MessageError extends errorsWith('MessageError', 'ERR_MALFORMED') {}

/** Runs a protobuf decoder and wraps its untyped errors. @throws MessageError */
export function decoded<T>(decode: () => T): T {
  try {
    return decode()
  } catch (cause) {
    throw new MessageError(`the message cannot be decoded: ${(cause as Error).message}`, { cause })
  }
}

/** The identity file has no valid key, or cannot be written. */
export class IdentityError extends errorsWith('IdentityError', 'ERR_IDENTITY') {}

/** An address in the settings is not valid, or cannot be used. */
export class AddressError extends errorsWith('AddressError', 'ERR_ADDRESS') {}

/** A WebSocket cannot be opened. The message gives the cause and a fix. */
export class WebSocketError extends errorsWith('WebSocketError', 'ERR_UNREACHABLE') {}

/** An error's message without stacks. For an `AggregateError`, those of the errors in it. */
export function reasonOf(error: unknown): string {
  if (error instanceof AggregateError && error.errors.length > 0) {
    return [...new Set(error.errors.map(reasonOf))].join('; ')
  }
  const text = error instanceof Error ? error.message || error.name : String(error)
  // libp2p puts the stacks of several errors into one message.
  if (!text.includes('\n')) return text
  const lines = text.split('\n').map((line) => line.trim())
  return lines.filter((line) => line !== '' && !line.startsWith('at ')).join(' ')
}

/** Replaces libp2p's listen error, whose advice does not apply to Swarm's users. */
export function listenError(addresses: readonly string[], cause: unknown): AddressError {
  const message = `cannot listen on ${addresses.join(', ')}: ${listenProblem(reasonOf(cause))}; choose another --listen`
  return new AddressError(message, { cause })
}

function listenProblem(reason: string): string {
  if (/EADDRINUSE/.test(reason)) return 'the port is in use'
  if (/EACCES/.test(reason)) return 'this user may not listen on that port'
  if (/EADDRNOTAVAIL/.test(reason)) return 'this host has no such address'
  return reason
}

/** Begins the reason of a dial that failed in a managed network. libp2p keeps only the message of such an error. */
export const MEMBERSHIP_REFUSED = 'the member list forbids the connection'
