/**
 * Web client options from the user's standard proxy and certificate environment variables. They apply only to the
 * user's own jobs.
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
