/** API schemas of join tokens. */
import * as z from 'zod'
import { Count } from '../../core/schema.ts'
import { MachineSchema } from '../people/schema.ts'
import { PoolSchema } from '../protocol-schema.ts'

export const TokenMachineSchema = MachineSchema.extend({
  name: z.string(),
  pool: PoolSchema.optional().describe('set if the machine is a pool'),
  poolOf: z.string().optional().describe('the pool that started it')
})

export const TokenSchema = z.object({
  id: z.string(),
  mine: z.boolean().describe('whether its machines count for `--only mine`'),
  attested: z.literal(true).optional().describe('it admits only listed machines that have booted a listed image'),
  createdAt: Count,
  expiresAt: Count.describe('no machine can join later; those that joined stay until the token is revoked'),
  machines: z.array(TokenMachineSchema)
})

export const TokenRevokedSchema = z.object({
  token: TokenSchema,
  untold: z.array(z.string()).describe('machines that were unreachable')
})

export const OwnerSchema = z.object({
  peer: z.string(),
  name: z.string().describe('empty until this node has joined'),
  token: z.string().describe("the token's ID"),
  hasJoined: z.boolean()
})
