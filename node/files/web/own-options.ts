/**
 * How the programs of a person reach the web: the usual variables for proxies and certificates. Only a person's own jobs
 * heed them.
 */
import { readFileSync } from 'node:fs'
import { getCACertificates } from 'node:tls'
import type { WebOptions } from './web-client.ts'

/** Throws if a file that a variable names cannot be read. */
export function ownWebOptions(env: NodeJS.ProcessEnv, awsBundle?: string): Pick<WebOptions, 'ca' | 'proxyEnv'> {
  const bundle = ['REQUESTS_CA_BUNDLE', 'SSL_CERT_FILE', 'CURL_CA_BUNDLE'].find((name) => env[name])
  const isProxied = Object.keys(env).some((name) => /^https?_proxy$/i.test(name) && env[name] !== '')
  const trusted = [...systemCertificates(), ...(bundle === undefined ? [] : [certificates(bundle, env[bundle]!)])]
  if (awsBundle !== undefined) trusted.push(certificates('AWS_CA_BUNDLE', awsBundle))
  return {
    ...(trusted.length === 0 ? {} : { ca: [...getCACertificates(), ...trusted] }),
    ...(isProxied ? { proxyEnv: env } : {})
  }
}

/** What this machine trusts beside the usual certificates that come with Node, such as those of a company. */
function systemCertificates(): string[] {
  const usual = new Set(getCACertificates())
  return getCACertificates('system').filter((each) => !usual.has(each))
}

function certificates(name: string, file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (cause) {
    throw new Error(`${name}: ${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}
