/**
 * What makes each state file valid. A schema demands only what the node needs and every release wrote. Each is built on
 * demand, since all commands load this module.
 */
import * as z from 'zod'

const strings = () => z.array(z.string())
const list = (shape: z.ZodRawShape) => z.array(z.object(shape))
const machines = () => list({ peer: z.string(), addrs: strings() })
const tokens = (more = {}) =>
  list({ ...more, mine: z.boolean(), id: z.string(), digest: z.string(), expiresAt: z.number(), machines: machines() })
const project = () => ({ id: z.string(), name: z.string(), unitMs: z.number(), endsAt: z.number() })
const peers = () => z.array(z.string().max(128))
const quantity = () => z.string().regex(/^0x[\da-f]+$/)

/** The peers that the owner's providers should serve or reject. `own` lists the owner's machines. */
export const rosterSchema = () =>
  z.object({ name: z.string().max(64), own: peers(), friends: peers(), banned: peers() })

export const SCHEMAS = {
  people: () =>
    z.object({
      friends: list({ name: z.string(), machines: machines() }),
      bans: list({ name: z.string(), peers: strings() }),
      invitations: list({ name: z.string(), digest: z.string(), expiresAt: z.number() }),
      own: strings().optional(),
      providers: z.record(z.string(), strings()).optional()
    }),
  tokens: () =>
    z.object({
      tokens: tokens(),
      attestedTokens: tokens({ attested: z.literal(true) }).optional(),
      revoked: strings().optional(),
      stays: list({ peer: z.string(), joinedAt: z.number() }).optional()
    }),
  guests: () =>
    z.object({
      projects: list({
        ...project(),
        owner: z.string(),
        isWithdrawn: z.boolean(),
        usedMs: z.number(),
        peers: z.record(z.string(), z.number())
      })
    }),
  projects: () => z.object({ projects: list({ ...project(), machines: machines() }) }),
  deputyKey: () =>
    z.object({
      key: z.object({ seed: z.base64url(), tickets: z.record(z.string(), z.string()) }).optional(),
      revoked: list({ id: z.string(), told: peers() })
    }),
  mandate: () => z.object({ key: z.string() }),
  deputy: () =>
    z.object({
      deputy: z.object({ host: z.object({ peer: z.string(), name: z.string() }), seenAt: z.number() }).optional(),
      untold: peers()
    }),
  trust: () =>
    z.object({
      providers: list({
        peer: z.string(),
        currency: z.string(),
        name: z.string(),
        goodMicro: z.int(),
        clearedMicro: z.int(),
        cutShortMicro: z.int(),
        atRiskSince: z.int().optional(),
        overrideMicro: z.int().optional(),
        violation: z.object({ at: z.int() }).nullish()
      }),
      leases: strings()
    }),
  attestation: () =>
    z.object({
      images: list({ name: z.string() }),
      machines: list({ name: z.string(), fingerprint: z.string() }),
      verdicts: list({ peer: z.string(), at: z.number() })
    }),
  traffic: () => z.object({ month: z.string(), usedBytes: z.number() }),
  transaction: () =>
    z.object({
      signed: z
        .object({
          chainId: z.number(),
          from: z.string(),
          nonce: quantity(),
          maxFeePerGas: quantity(),
          hash: z.string(),
          bytes: z.string(),
          signedAt: z.number(),
          /** The block in which it was mined, or else the block at which it was prepared. */
          block: quantity().optional(),
          takesFrom: z.string().optional()
        })
        .optional(),
      /**
       * The hash of a transfer whose command exited without reporting the outcome, so that the user might repeat it by
       * mistake.
       */
      unreportedTransfer: z.string().optional()
    }),
  // The wallet knows the chains, and checks the rest.
  wallet: () => z.object({ settings: z.object({}), channels: list({}), claims: list({}) }),
  membership: () =>
    z.object({
      /** The token's id. */
      token: z.string(),
      owner: z.string(),
      network: z.string(),
      /**
       * Set for a private network. It is not stored in networks.json, from which `swarm network` prints invitations.
       */
      secret: networkAccessSchema().optional(),
      bootstrap: z.array(z.string()),
      /** The token's secret. Kept only until the owner has exchanged it for `pass`. */
      key: z.string().optional(),
      /**
       * The credential that the owner issues to this node: the owner's signature over its peer ID. It is useless on other
       * machines.
       */
      pass: z.string().optional(),
      roster: rosterSchema().optional()
    }),
  agents: () => z.object({ expenses: list({ name: z.string(), endsAt: z.number(), mostMicro: z.number() }) }),
  consent: () =>
    z.object({
      answers: z.array(
        z.object({
          project: z.string(),
          /** `host` is that of `--on`. `names` are friends, peer IDs or `anyone`; the user's machines are implied. */
          audience: z.object({ host: z.string(), network: z.string(), names: strings() }),
          kind: z.enum(['environment', 'repository', 'path', 'variable']),
          name: z.string(),
          isAllowed: z.boolean(),
          /** Set if the question timed out. */
          expiresAt: z.number().optional()
        })
      )
    }),
  allowedSecrets: () => z.object({ ids: strings() }),
  setup: () => z.object({ packages: strings() }),
  pause: () => z.object({ untilAt: z.number().optional() }),
  hubTokens: () => z.record(z.string(), z.string()),
  bucketLogins: () => z.object({ logins: list({ url: z.string() }) }),
  machines: () => z.object({ network: z.string(), machines: z.record(z.string(), z.unknown()) }),
  memberAddresses: () => z.array(z.object({ peer: z.string(), addrs: strings() })),
  datedEntries: () => z.array(z.tuple([z.string(), z.object({ at: z.number() })])),
  ports: () => list({ port: z.int(), externalPort: z.int() }),
  usage: () => z.record(z.string(), z.object({ startAt: z.number() })),
  proofs: strings
}

/** The content of a file whose schema has all its fields. */
export type Stored<Name extends keyof typeof SCHEMAS> = z.infer<ReturnType<(typeof SCHEMAS)[Name]>>

/**
 * What a join token or project key holds to enter a private network: its secret, or a managed network's ID and a
 * ticket.
 */
export function networkAccessSchema() {
  return z.union([z.base64url(), z.object({ id: z.hex(), ticket: z.base64url() })])
}
export type NetworkAccess = z.infer<ReturnType<typeof networkAccessSchema>>
