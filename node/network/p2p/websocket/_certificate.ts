import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'

export const HAS_OPENSSL = spawnSync('openssl', ['version']).error === undefined

/** A self-signed certificate, which is also its own private CA. */
export function makeCertificate(dir: string, name: string): { tlsCert: string; tlsKey: string } {
  const tlsCert = join(dir, 'cert.pem')
  const tlsKey = join(dir, 'key.pem')
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -addext subjectAltName=DNS:${name}`
  execFileSync('openssl', [...request.split(' '), '-keyout', tlsKey, '-out', tlsCert], { stdio: 'ignore' })
  return { tlsCert, tlsKey }
}
