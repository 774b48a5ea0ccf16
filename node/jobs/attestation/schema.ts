/** API schemas of the images and machines that a requester accepts, and of its verdicts. */
import * as z from 'zod'
import { all, Count } from '../../core/schema.ts'
import { IdentitySchema, MeasurementsSchema } from './evidence/schema.ts'

export const ListedImageSchema = MeasurementsSchema.extend({ name: z.string() })

export const ListedMachineSchema = IdentitySchema.omit({ hardwareReport: true }).extend({
  name: z.string(),
  fingerprint: z.string().describe('SHA-256 of the key'),
  hasSnpReport: z.boolean().describe('whether an AMD SEV-SNP report was verified at its enrolment')
})

/** A verdict: the record that a node has proved to run an accepted image on an accepted machine. */
export const AttestedSchema = z.object({
  ...all(z.string(), 'peer', 'machine', 'image'),
  at: Count.describe('when its last quote was verified')
})

export const AttestationSchema = z.object({
  images: z.array(ListedImageSchema),
  machines: z.array(ListedMachineSchema),
  attested: z.array(AttestedSchema).describe('the nodes that `--only attested` allows now'),
  refused: z
    .array(z.object({ ...all(z.string(), 'peer', 'reason'), at: Count }))
    .describe('the latest refusals since this node started')
})

export const EnrolmentSchema = z.object({
  identity: IdentitySchema,
  amdChain: z.string().max(65_536).optional().describe("the chip's VCEK certificate, then AMD's ASK and ARK, as PEM")
})

export type ListedImage = z.infer<typeof ListedImageSchema>
export type ListedMachine = z.infer<typeof ListedMachineSchema>
export type Verdict = z.infer<typeof AttestedSchema>
export type AttestationView = z.infer<typeof AttestationSchema>
export type Enrolment = z.infer<typeof EnrolmentSchema>
