/**
 * Project key credentials. The project's owner signs a grant once, which states the project's limits. Each ephemeral
 * node, such as a CI runner, presents it together with a pass. The pass is the project key's signature over that node's
 * peer ID, so other nodes cannot replay it.
 */
import * as z from 'zod'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { ProjectKey } from '../../core/config/project-key.ts'
import { createIdentity } from '../../network/p2p/identity.ts'

export const MAX_MACHINES = 64
/** More addresses make the key longer. The best addresses come first. */
export const MAX_ADDRS = 3

const GrantSchema = z.object({
  /** The project's key, as a peer id. */
  id: z.string().max(128),
  owner: z.string().max(128),
  name: z.string().max(32),
  network: z.string().max(64),
  /** The only machines that accept the project's jobs. This bounds its total usage to what the owner intends. */
  machines: z.array(z.string().max(128)).max(MAX_MACHINES),
  /** The project's GPU time limit on each of these machines, in GPU-milliseconds. */
  unitMs: z.number().int().positive(),
  endsAt: z.number().int(),
  /** The key's nodes count as the owner, on every machine. `machines` and `unitMs` then do not apply. */
  isDeputy: z.boolean().optional()
})
export type Grant = z.infer<typeof GrantSchema>

/** The credentials that an ephemeral node sends to a machine. */
export const PassSchema = z.object({
  grant: z.string(),
  signature: z.string(),
  /** The project key's signature over this node's peer ID. */
  pass: z.string()
})
export type Pass = z.infer<typeof PassSchema>

/** The prefixes are domain separators, so that one kind of signature cannot be used as another. */
const grantBytes = (grant: string): Uint8Array => new Uint8Array(Buffer.from(`swarm/project/1/${grant}`))
const passBytes = (id: PeerId, peer: PeerId): Uint8Array =>
  new Uint8Array(Buffer.from(`swarm/project-pass/1/${id}/${peer}`))

export function signGrant(grant: Grant, sign: Sign): Omit<Pass, 'pass'> {
  const text = JSON.stringify(grant)
  return { grant: text, signature: Buffer.from(sign(grantBytes(text))).toString('base64url') }
}

/** @param sign signs with the project's key */
export function signPass(id: PeerId, peer: PeerId, sign: Sign): string {
  return Buffer.from(sign(passBytes(id, peer))).toString('base64url')
}

/** The credentials that a node with this key presents. Undefined if the key is damaged. */
export function passOf({ seed, grant, signature }: ProjectKey, peer: PeerId): Pass | undefined {
  const id = readGrant(grant)?.id
  if (id === undefined) return undefined
  return { grant, signature, pass: signPass(id, peer, createIdentity(Buffer.from(seed, 'base64url')).sign) }
}

/** Returns the grant if both signatures are valid and the pass is for this peer. */
export function verifyPass({ grant: text, signature, pass }: Pass, from: PeerId, verify: Verify): Grant | undefined {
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
