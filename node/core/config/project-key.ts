/**
 * The key of a project, as `swarm project add` prints it. Each fresh machine that has it, such as a runner of a CI, makes a node
 * with a peer key of its own, and shows friends of the owner that it works for the project.
 */
import * as z from 'zod'
import { pastedToken } from '../text/pasted.ts'

const BEGINNING = 'swarm-project-'
/** A secret of GitHub has 48 kB at most. */
const PATTERN = /^swarm-project-[\w-]{1,40000}$/

/** How the warning of a node begins whose key nobody accepts. */
export const UNWELCOME = 'no machine takes jobs of the project'

const ProjectKeySchema = z.object({
  /** The seed of the key that signs for fresh nodes. */
  seed: z.base64url(),
  /** What the owner has signed: see `node/jobs/projects/grant.ts`. */
  grant: z.string(),
  signature: z.base64url(),
  network: z.string(),
  /** Of a closed network. */
  secret: z.base64url().optional(),
  /** Machines of the owner and friends, and where they were last reached. */
  machines: z.array(z.object({ peer: z.string(), addrs: z.array(z.string()) }))
})
export type ProjectKey = z.infer<typeof ProjectKeySchema>

export function writeProjectKey(key: ProjectKey): string {
  return `${BEGINNING}${Buffer.from(JSON.stringify(key)).toString('base64url')}`
}

/** Undefined if it is no whole key. */
export function readProjectKey(text: string): ProjectKey | undefined {
  const word = pastedToken(text)
  if (!PATTERN.test(word)) return undefined
  try {
    return ProjectKeySchema.parse(JSON.parse(Buffer.from(word.slice(BEGINNING.length), 'base64url').toString()))
  } catch {
    return undefined
  }
}

/** Where the node of a project enters its network: multiaddrs with peer ids. */
export function entrancesOf({ machines }: ProjectKey): string[] {
  return machines.flatMap(({ peer, addrs }) => addrs.map((address) => `${address}/p2p/${peer}`))
}
