/**
 * The TLS certificate for opening the dashboard from other machines. It is self-signed, so a browser asks the user to
 * accept it once.
 */
import { X509Certificate } from 'node:crypto'
import { execFile } from 'node:child_process'
import { readFile, rm } from 'node:fs/promises'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { SwarmError } from '../../../protocol/errors.ts'
import { syncTree } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

const VALIDITY_DAYS = 365
/** A certificate with less validity left is replaced. */
const MIN_REMAINING_MS = 7 * 86_400_000

export interface Certificate {
  key: string
  cert: string
  fingerprint: string
}

/**
 * Returns the certificate saved in `folder`, or creates one. It is reused across node restarts, because phones remember
 * the one they accepted.
 * @throws SwarmError
 */
export async function certificateFor(host: string, folder: string): Promise<Certificate> {
  const saved = await readCertificate(folder).catch(() => undefined)
  if (saved !== undefined && isValidFor(saved.cert, host)) return saved
  await rm(folder, { recursive: true, force: true })
  await makeFolder(folder, 0o700)
  const subjectAltName = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  const requestArgs = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-days',
    String(VALIDITY_DAYS)
  ]
  const outputArgs = ['-keyout', join(folder, 'key.pem'), '-out', join(folder, 'cert.pem')]
  try {
    await promisify(execFile)('openssl', [
      ...requestArgs,
      '-subj',
      '/CN=Swarm',
      '-addext',
      `subjectAltName=${subjectAltName}`,
      ...outputArgs
    ])
    await syncTree(folder)
    return await readCertificate(folder)
  } catch (cause) {
    const message = 'openssl is needed to create a certificate: install it, for example with `apt-get install openssl`'
    throw new SwarmError('PageError', 'ERR_PAGE', message, { cause })
  }
}

async function readCertificate(folder: string): Promise<Certificate> {
  const [key, cert] = await Promise.all(
    ['key.pem', 'cert.pem'].map(async (name) => await readFile(join(folder, name), 'utf8'))
  )
  return { key: key ?? '', cert: cert ?? '', fingerprint: new X509Certificate(cert ?? '').fingerprint256 }
}

function isValidFor(cert: string, host: string): boolean {
  const certificate = new X509Certificate(cert)
  const matchesHost = (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  return matchesHost && Date.parse(certificate.validTo) - Date.now() > MIN_REMAINING_MS
}
