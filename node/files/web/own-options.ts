/**
 * How the programs of a person reach the web: the usual variables for proxies and certificates. Only a person's own jobs
 * heed them.
 */
import { trustedCertificates } from '../../core/trusted-certificates.ts'
import type { WebOptions } from './web-client.ts'

/** Throws if a file that a variable names cannot be read. */
export function ownWebOptions(env: NodeJS.ProcessEnv, awsBundle?: string): Pick<WebOptions, 'ca' | 'proxyEnv'> {
  const isProxied = Object.keys(env).some((name) => /^https?_proxy$/i.test(name) && env[name] !== '')
  return {
    ...trustedCertificates(env, awsBundle),
    ...(isProxied ? { proxyEnv: env } : {})
  }
}
