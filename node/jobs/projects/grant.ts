/**
 * What the owner of a project signs once, and what each fresh node shows with it. The project's key signs for the peer id of that
 * node, so a pass that somebody has seen is of no use to others.
 */
import * as z from 'zod'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'

const GrantSchema = z.object({
  /** The project's key, as a peer id. */
  id: z.string().max(128),
  owner: z.string().max(128),
  name: z.string().max(32),
  network: z.string().max(64),
  /** The only machines that take its jobs, so that all of them together cannot give more than the owner wants. */
  machines: z.array(z.string().max(128)).max(64),
  /** How long its jobs may have GPUs on each of these machines, in ms of one GPU. */
  unitMs: z.number().int().positive(),
  endsAt: z.number().int()
})
export type Grant = z.infer<typeof GrantSchema>

/** What a fresh node sends to a machine. */
export interface Pass {
  grant: string
  signature: string
  /** By the project's key, for the peer id of this node. */
  pass: string
}

/** No envelope of a message begins like these, so no signature can pass for another one. */
const grantBytes = (grant: string): Uint8Array => new Uint8Array(Buffer.from(`swarm/project/1/${grant}`))
const passBytes = (id: PeerId, peer: PeerId): Uint8Array =>
  new Uint8Array(Buffer.from(`swarm/project-pass/1/${id}/${peer}`))

export function signGrant(grant: Grant, sign: Sign): Omit<Pass, 'pass'> {
  const text = JSON.stringify(grant)
  return { grant: text, signature: Buffer.from(sign(grantBytes(text))).toString('base64url') }
}

/** @param sign of the project's key */
export function signPass(id: PeerId, peer: PeerId, sign: Sign): string {
  return Buffer.from(sign(passBytes(id, peer))).toString('base64url')
}

/** What the owner has granted, if the signatures are right and the pass is for this peer. */
export function openPass({ grant: text, signature, pass }: Pass, from: PeerId, verify: Verify): Grant | undefined {
  const grant = readGrant(text)
  if (grant === undefined) return undefined
  const isGranted = verify(grant.owner, grantBytes(text), bytesOf(signature))
  return isGranted && verify(grant.id, passBytes(grant.id, from), bytesOf(pass)) ? grant : undefined
}

export function readGrant(text: string): Grant | undefined {
  try {
    return GrantSchema.parse(JSON.parse(text))
  } catch {
    return undefined
  }
}

function bytesOf(signature: string): Uint8Array {
  return new Uint8Array(Buffer.from(signature, 'base64url'))
}
