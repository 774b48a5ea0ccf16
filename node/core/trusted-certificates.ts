/** The certificate authorities that a person's programs trust. */
import { readFileSync } from 'node:fs'
import { getCACertificates } from 'node:tls'
import { searchableText } from './disk/text-file.ts'

/** Empty if Node's own suffice. Throws if a file that a variable names cannot be read. */
export function trustedCertificates(env: NodeJS.ProcessEnv, awsBundle?: string): { ca?: string[] } {
  const bundle = ['REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE', 'CURL_CA_BUNDLE'].find((name) => env[name])
  const trusted = [...systemCertificates(), ...(bundle === undefined ? [] : [certificates(bundle, env[bundle]!)])]
  if (awsBundle !== undefined) trusted.push(certificates('AWS_CA_BUNDLE', awsBundle))
  return trusted.length === 0 ? {} : { ca: [...getCACertificates(), ...trusted] }
}

/** What this machine trusts beside the usual certificates that come with Node, such as those of a company. */
function systemCertificates(): string[] {
  const usual = new Set(getCACertificates())
  return getCACertificates('system').filter((each) => !usual.has(each))
}

function certificates(name: string, file: string): string {
  try {
    return searchableText(readFileSync(file))
  } catch (cause) {
    throw new Error(`${name}: ${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}
