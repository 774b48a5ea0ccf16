/** The certificate with which other machines open the page. Nobody has signed it, so a browser asks once whether it is right. */
import { X509Certificate } from 'node:crypto'
import { execFile } from 'node:child_process'
import { readFile, rm } from 'node:fs/promises'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { SwarmError } from '../../../protocol/errors.ts'
import { syncTree } from '../../core/disk/sync.ts'
import { makeFolder } from '../../core/disk/folder.ts'

const DAYS = 365
/** With less time left, a new one is made. */
const LEAST_MS = 7 * 86_400_000

export interface Certificate {
  key: string
  cert: string
  fingerprint: string
}

/** The one in the folder, or a new one: phones remember it, also after a restart of the node. @throws SwarmError */
export async function certificateFor(host: string, folder: string): Promise<Certificate> {
  const known = await read(folder).catch(() => undefined)
  if (known !== undefined && fits(known.cert, host)) return known
  await rm(folder, { recursive: true, force: true })
  await makeFolder(folder, 0o700)
  const name = `${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`
  const words = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-days',
    String(DAYS)
  ]
  const files = ['-keyout', join(folder, 'key.pem'), '-out', join(folder, 'cert.pem')]
  try {
    await promisify(execFile)('openssl', [
      ...words,
      '-subj',
      '/CN=Swarm',
      '-addext',
      `subjectAltName=${name}`,
      ...files
    ])
    await syncTree(folder)
    return await read(folder)
  } catch (cause) {
    const message = 'openssl is needed to create a certificate: install it, for example with `apt-get install openssl`'
    throw new SwarmError('PageError', 'ERR_PAGE', message, { cause })
  }
}

async function read(folder: string): Promise<Certificate> {
  const [key, cert] = await Promise.all(
    ['key.pem', 'cert.pem'].map(async (name) => await readFile(join(folder, name), 'utf8'))
  )
  return { key: key ?? '', cert: cert ?? '', fingerprint: new X509Certificate(cert ?? '').fingerprint256 }
}

function fits(cert: string, host: string): boolean {
  const certificate = new X509Certificate(cert)
  const isNamed = (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  return isNamed && Date.parse(certificate.validTo) - Date.now() > LEAST_MS
}
