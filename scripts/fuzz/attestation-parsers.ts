/**
 * Fuzz targets for TPM quotes, kernel images and hardware reports. Inputs are re-signed where a signature check would
 * otherwise reject them before parsing. Each target has seed inputs (`samples`), and may list tokens to insert
 * (`words`) and the errors that it is allowed to throw (`refuses`).
 */
import { kernelImage } from '../../node/jobs/attestation/evidence/_image.ts'
import { runtimeDataOf, softChip } from '../../node/jobs/attestation/evidence/_snp.ts'
import { softTpm } from '../../node/jobs/attestation/evidence/_tpm.ts'
import { AttestationError } from '../../node/jobs/attestation/evidence/errors.ts'
import { measurementsOf } from '../../node/jobs/attestation/evidence/measurements.ts'
import { checkQuote, keyFingerprint } from '../../node/jobs/attestation/evidence/quote.ts'
import { checkHardwareReport } from '../../node/jobs/attestation/evidence/snp.ts'
import type { Parser } from './fuzz.ts'

const QUALIFYING_DATA = Buffer.alloc(32, 1)
const tpm = softTpm()
const evidence = await tpm.quote(QUALIFYING_DATA)
const chip = softChip()
const chain = chip.chain.join('')
const report = chip.report(runtimeDataOf(evidence.key))

function checkReport(bytes: Buffer, chainPem: string): void {
  checkHardwareReport({ ...tpm.identity, hardwareReport: bytes.toString('base64') }, chainPem, { roots: chip.roots })
}

export const ATTESTATION_PARSERS: readonly Parser[] = [
  {
    name: 'tpm-quote',
    samples: [Buffer.from(evidence.message, 'base64')],
    maxBytes: 768,
    parse: (input) =>
      checkQuote({ ...evidence, message: input.toString('base64'), signature: tpm.sign(input) }, QUALIFYING_DATA),
    refuses: [AttestationError]
  },
  {
    name: 'tpm-key',
    samples: [Buffer.from(evidence.key, 'base64')],
    maxBytes: 768,
    parse: (input) => keyFingerprint(input.toString('base64')),
    refuses: [AttestationError]
  },
  {
    name: 'kernel-image',
    samples: [kernelImage()],
    words: ['MZ', 'PE\0\0', '.linux', '.cmdline', '.ucode'],
    maxBytes: 64 * 1024,
    parse: measurementsOf,
    refuses: [AttestationError]
  },
  {
    name: 'snp-report',
    samples: [report],
    words: ['HCLA'],
    maxBytes: 12 * 1024,
    parse: (input) => checkReport(input, chain),
    refuses: [AttestationError]
  },
  {
    name: 'snp-chain',
    samples: [chain],
    words: ['-----BEGIN CERTIFICATE-----\n', '-----END CERTIFICATE-----\n'],
    maxBytes: 64 * 1024,
    parse: (input) => checkReport(report, input.toString()),
    refuses: [AttestationError]
  }
]
