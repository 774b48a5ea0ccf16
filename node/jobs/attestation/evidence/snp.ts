/** Verifies the AMD SEV-SNP report with which a confidential VM on Azure binds its TPM's key. */
import { createHash, createPublicKey, type KeyObject, verify, X509Certificate } from 'node:crypto'
import * as z from 'zod'
import { AttestationError } from './errors.ts'
import { keyFingerprint } from './quote.ts'
import type { Identity } from './schema.ts'

/** SHA-256 of AMD's root certificates (ARK). */
const AMD_ROOTS: readonly string[] = [
  '69d063b45344d26a2e94e1f4210de49ef555308287d4c174445c95639a540bcd', // Milan
  '4c6598d19c18719c5dfd4a7d335f674e5bfe1d8f800cea2cf270c10d103db2f1', // Genoa
  '1f084161a44bb6d93778a904877d4819cafa5d05ef4193b2ded9dd9c73dd3f6a' // Turin
]
/** Offsets in the report of Azure's paravisor (HCL). It wraps AMD's, which signs only a digest of the runtime data. */
const Hcl = { report: 32, type: 1224, dataBytes: 1232, data: 1236 } as const
const HCL_TYPE_SNP = 2
/** Offsets in AMD's ATTESTATION_REPORT. */
const Snp = { policy: 0x08, vmpl: 0x30, reportData: 0x50, r: 0x2a0, s: 0x2e8 } as const
const POLICY_MIGRATION_AGENT = 1 << 18
const POLICY_DEBUG = 1 << 19
const P384_BYTES = 48
const PEM_BEGIN = '-----BEGIN CERTIFICATE-----'

const RuntimeDataSchema = z.object({ keys: z.array(z.looseObject({ kid: z.string() })) })

interface Options {
  /** Replaces AMD's roots: hex SHA-256 of each certificate. */
  roots?: readonly string[]
  nowAt?: number
}

/**
 * Throws unless an AMD CPU signed a report in which the guest binds `identity.key`. The guest's launch measurement, the
 * firmware's version and revocations are not checked, so this does not prove that the guest runs on Azure.
 * @param chainPem VCEK, ASK and ARK, in this order
 */
export function checkHardwareReport(identity: Identity, chainPem: string, options: Options = {}): void {
  const { report, runtimeData } = unwrap(identity.hardwareReport)
  const key = chipKeyOf(chainPem, options)
  const littleEndian = (at: number): Uint8Array => report.subarray(at, at + P384_BYTES).toReversed()
  const signature = Buffer.concat([littleEndian(Snp.r), littleEndian(Snp.s)])
  if (!verify('sha384', report.subarray(0, Snp.r), { key, dsaEncoding: 'ieee-p1363' }, signature)) {
    throw new AttestationError("the hardware report was not signed by the chain's VCEK; get this machine's chain again")
  }
  const policy = report.readUInt32LE(Snp.policy)
  if (policy & POLICY_DEBUG) throw new AttestationError('the guest allows debugging, so its host can read its memory')
  if (policy & POLICY_MIGRATION_AGENT) {
    throw new AttestationError('the guest allows a migration agent, which can export its memory')
  }
  if (report.readUInt32LE(Snp.vmpl) !== 0) {
    throw new AttestationError('the hardware report was not requested from VMPL 0, where the TPM runs')
  }
  const digest = createHash('sha256').update(runtimeData).digest()
  if (!digest.equals(report.subarray(Snp.reportData, Snp.reportData + digest.length))) {
    throw new AttestationError("the hardware report's runtime data are not those that the processor signed")
  }
  if (keyFingerprint(boundKeyOf(runtimeData)) !== keyFingerprint(identity.key)) {
    throw new AttestationError('the hardware report binds another attestation key')
  }
}

function unwrap(hardwareReport: string | undefined): { report: Buffer; runtimeData: Buffer } {
  if (hardwareReport === undefined) throw new AttestationError('the machine has no hardware report')
  const hcl = Buffer.from(hardwareReport, 'base64')
  if (hcl.length < Hcl.data || hcl.toString('latin1', 0, 4) !== 'HCLA') {
    throw new AttestationError("the hardware report is not in Azure's format")
  }
  if (hcl.readUInt32LE(Hcl.type) !== HCL_TYPE_SNP) {
    throw new AttestationError('the hardware report is not from AMD SEV-SNP, the only kind that Swarm can check')
  }
  const runtimeData = hcl.subarray(Hcl.data, Hcl.data + hcl.readUInt32LE(Hcl.dataBytes))
  return { report: hcl.subarray(Hcl.report), runtimeData }
}

function chipKeyOf(chainPem: string, { roots = AMD_ROOTS, nowAt = Date.now() }: Options): KeyObject {
  const [vcek, ask, ark, extra] = chainPem.split(PEM_BEGIN, 5).slice(1).map(parseCertificate)
  if (!vcek || !ask || !ark || extra) {
    throw new AttestationError('the chain must have three certificates in PEM: VCEK, ASK and ARK, in this order')
  }
  if (!roots.includes(createHash('sha256').update(ark.certificate.raw).digest('hex'))) {
    throw new AttestationError("the chain does not end with AMD's root (ARK) for Milan, Genoa or Turin")
  }
  if (!ask.certificate.ca || !ask.certificate.verify(ark.key) || !vcek.certificate.verify(ask.key)) {
    throw new AttestationError('the chain is broken: its ARK must have signed its ASK, and its ASK its VCEK')
  }
  for (const { validFrom, validTo } of [vcek.certificate, ask.certificate, ark.certificate]) {
    if (!(Date.parse(validFrom) <= nowAt && nowAt <= Date.parse(validTo))) {
      throw new AttestationError(`a certificate of the chain is valid only from ${validFrom} to ${validTo}`)
    }
  }
  if (vcek.key.asymmetricKeyDetails?.namedCurve !== 'secp384r1') {
    throw new AttestationError("the chain's first certificate is not a VCEK")
  }
  return vcek.key
}

function parseCertificate(afterBegin: string): { certificate: X509Certificate; key: KeyObject } {
  try {
    const certificate = new X509Certificate(PEM_BEGIN + afterBegin)
    return { certificate, key: certificate.publicKey }
  } catch (cause) {
    throw new AttestationError('a certificate of the chain is damaged', { cause })
  }
}

function boundKeyOf(runtimeData: Buffer): string {
  try {
    const { keys } = RuntimeDataSchema.parse(JSON.parse(runtimeData.toString()))
    const key = keys.find(({ kid }) => kid === 'HCLAkPub') ?? {}
    return createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'der' }).toString('base64')
  } catch (cause) {
    throw new AttestationError('the hardware report names no attestation key', { cause })
  }
}
