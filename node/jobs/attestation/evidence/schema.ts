/** Schemas for an image's measurements, a machine's identity, and the evidence that a machine sends. */
import * as z from 'zod'

/** The registers that a quote covers. */
export const QUOTED_PCRS = [0, 1, 2, 3, 4, 11, 12, 13] as const
/** The registers that the firmware and its settings determine. */
export const MACHINE_PCRS = [0, 1, 2, 3] as const

const Pcr = z
  .string()
  .regex(/^[0-9a-f]{64}$/)
  .describe('SHA-256, in hex')
const Key = z.base64().max(1024).describe("the TPM's attestation key: RSA, as SPKI in DER")

export const MeasurementsSchema = z.object({
  pcr4: z.array(Pcr).min(1).max(2).describe("with and without the kernel's own digest, which depends on the stub"),
  pcr4WithoutAction: z
    .array(Pcr)
    .max(2)
    .optional()
    .describe('the same for firmware that omits the optional event "Calling EFI Application from Boot Option"'),
  pcr11: Pcr
})
export type Measurements = z.infer<typeof MeasurementsSchema>

/** The content of `machine.json`. */
export const IdentitySchema = z.object({
  key: Key,
  pcrs: z.object({ 0: Pcr, 1: Pcr, 2: Pcr, 3: Pcr }),
  hardwareReport: z.base64().max(16_384).optional().describe('an AMD SEV-SNP report that binds the key, as on Azure')
})
export type Identity = z.infer<typeof IdentitySchema>

export const EvidenceSchema = z.object({
  key: Key,
  message: z.base64().max(1024).describe('TPMS_ATTEST'),
  signature: z.base64().max(1024).describe('RSASSA with SHA-256, without a header'),
  pcrs: z.object({ 0: Pcr, 1: Pcr, 2: Pcr, 3: Pcr, 4: Pcr, 11: Pcr, 12: Pcr, 13: Pcr })
})
export type Evidence = z.infer<typeof EvidenceSchema>
