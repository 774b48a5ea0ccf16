/** Verifies that attestation evidence proves an accepted image on an accepted machine. */
import { AttestationError } from './evidence/errors.ts'
import { checkQuote, keyFingerprint } from './evidence/quote.ts'
import { type Evidence, MACHINE_PCRS } from './evidence/schema.ts'
import type { ListedImage, ListedMachine } from './schema.ts'

const ZERO_PCR = '0'.repeat(64)

const PCR_DESCRIPTIONS = {
  0: 'firmware',
  1: 'firmware settings',
  2: 'option ROMs',
  3: 'option ROM settings',
  4: 'boot programs',
  11: 'kernel image',
  12: 'added kernel options or credentials',
  13: 'system extensions'
} as const

export interface Allowlists {
  images: readonly ListedImage[]
  machines: readonly ListedMachine[]
}

/**
 * Returns the names of the matching machine and image.
 * @throws AttestationError, which names the first register that differs
 */
export function verifyAttestation(
  evidence: Evidence,
  qualifying: Buffer,
  lists: Allowlists
): { machine: string; image: string } {
  const fingerprint = keyFingerprint(evidence.key)
  const machine = lists.machines.find((each) => each.fingerprint === fingerprint)
  if (machine === undefined)
    throw new AttestationError(`its TPM key ${fingerprint.slice(0, 16)} is not that of a listed machine`)
  checkQuote(evidence, qualifying)

  const { pcrs } = evidence
  const mismatch = (pcr: keyof typeof PCR_DESCRIPTIONS, problem: string): AttestationError =>
    new AttestationError(`PCR ${pcr} (${PCR_DESCRIPTIONS[pcr]}) of ${machine.name} ${problem}`)
  for (const pcr of MACHINE_PCRS) if (pcrs[pcr] !== machine.pcrs[pcr]) throw mismatch(pcr, 'differs from its enrolment')
  for (const pcr of [12, 13] as const) if (pcrs[pcr] !== ZERO_PCR) throw mismatch(pcr, 'is not zero')
  const sameKernel = lists.images.filter(({ pcr11 }) => pcr11 === pcrs[11])
  if (sameKernel.length === 0) throw mismatch(11, 'is not that of a listed image')
  // PCR 11 alone proves nothing, because any program can extend it to the expected value. Only PCR 4, which the
  // firmware measures, shows what has booted.
  const image = sameKernel.find(({ pcr4, pcr4WithoutAction = [] }) => [...pcr4, ...pcr4WithoutAction].includes(pcrs[4]))
  if (image !== undefined) return { machine: machine.name, image: image.name }
  const incomplete = sameKernel.find(({ pcr4WithoutAction }) => pcr4WithoutAction === undefined)
  const otherCause = incomplete
    ? `its entry lacks this firmware's values; add them with: swarm attest add-image ${incomplete.name} FILE`
    : 'the firmware ran another program first'
  throw mismatch(4, `shows that the listed image was not booted directly, or that ${otherCause}`)
}
