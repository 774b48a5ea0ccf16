/** Decides whether evidence shows a listed image on a listed machine. */
import { AttestationError } from './evidence/errors.ts'
import { checkQuote, keyFingerprint } from './evidence/quote.ts'
import { type Evidence, MACHINE_PCRS } from './evidence/schema.ts'
import type { ListedImage, ListedMachine } from './schema.ts'

const UNUSED = '0'.repeat(64)

const MEANINGS = {
  0: 'firmware',
  1: 'firmware settings',
  2: 'option ROMs',
  3: 'option ROM settings',
  4: 'boot programs',
  11: 'kernel image',
  12: 'added kernel options or credentials',
  13: 'system extensions'
} as const

export interface Lists {
  images: readonly ListedImage[]
  machines: readonly ListedMachine[]
}

/** Returns the names of both. @throws AttestationError, which names the first register that differs */
export function judge(evidence: Evidence, qualifying: Buffer, lists: Lists): { machine: string; image: string } {
  const fingerprint = keyFingerprint(evidence.key)
  const machine = lists.machines.find((each) => each.fingerprint === fingerprint)
  if (machine === undefined)
    throw new AttestationError(`its TPM key ${fingerprint.slice(0, 16)} is not that of a listed machine`)
  checkQuote(evidence, qualifying)

  const { pcrs } = evidence
  const differs = (pcr: keyof typeof MEANINGS, from: string): AttestationError =>
    new AttestationError(`PCR ${pcr} (${MEANINGS[pcr]}) of ${machine.name} ${from}`)
  for (const pcr of MACHINE_PCRS) if (pcrs[pcr] !== machine.pcrs[pcr]) throw differs(pcr, 'differs from its enrolment')
  for (const pcr of [12, 13] as const) if (pcrs[pcr] !== UNUSED) throw differs(pcr, 'is not zero')
  const sameKernel = lists.images.filter(({ pcr11 }) => pcr11 === pcrs[11])
  if (sameKernel.length === 0) throw differs(11, 'is not that of a listed image')
  // Any program can extend PCR 11 to that value. Only the firmware's PCR 4 shows what has booted.
  const image = sameKernel.find(({ pcr4 }) => pcr4.includes(pcrs[4]))
  if (image === undefined) throw differs(4, 'shows that the listed image was not booted directly')
  return { machine: machine.name, image: image.name }
}
