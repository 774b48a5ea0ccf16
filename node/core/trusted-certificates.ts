/** Collects the certificate authorities that the user's other tools trust. */
import { readFileSync } from 'node:fs'
import { getCACertificates } from 'node:tls'
import { searchableText } from './disk/text-file.ts'

/**
 * Returns TLS options, which are empty if the default CAs of Node.js suffice. Throws if a configured CA bundle cannot
 * be read.
 */
export function trustedCertificates(env: NodeJS.ProcessEnv, awsBundle?: string): { ca?: string[] } {
  const bundleVariable = ['REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE', 'CURL_CA_BUNDLE'].find((name) => env[name])
  const trusted = [
    ...systemCertificates(),
    ...(bundleVariable === undefined ? [] : [readBundle(bundleVariable, env[bundleVariable]!)])
  ]
  if (awsBundle !== undefined) trusted.push(readBundle('AWS_CA_BUNDLE', awsBundle))
  return trusted.length === 0 ? {} : { ca: [...getCACertificates(), ...trusted] }
}

/** The system's CAs that are not among the defaults of Node.js, such as a corporate CA. */
function systemCertificates(): string[] {
  const defaults = new Set(getCACertificates())
  return getCACertificates('system').filter((each) => !defaults.has(each))
}

function readBundle(name: string, file: string): string {
  try {
    return searchableText(readFileSync(file))
  } catch (cause) {
    throw new Error(`${name}: ${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}
