/** Requests to the API server from inside a pod, as its service account. */
import { readFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { text } from 'node:stream/consumers'
import { SwarmError } from '../../../../protocol/errors.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'

const SERVICE_ACCOUNT_DIR = '/var/run/secrets/kubernetes.io/serviceaccount'
const TIMEOUT_MS = 10_000

export class KubernetesError extends SwarmError {
  /** The HTTP status, if there was a response. */
  readonly status: number | undefined

  constructor(message: string, status?: number) {
    super('KubernetesError', 'ERR_KUBERNETES', message)
    this.status = status
  }
}

const agent = new Agent({ keepAlive: true, maxSockets: 16 })

/** Gets an object, or merges `patch` into it. @throws KubernetesError */
export async function kubernetesRequest<T>(path: string, signal: AbortSignal, patch?: object): Promise<T> {
  const { token, ...server } = await serviceAccount()
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)])
  const method = patch === undefined ? 'GET' : 'PATCH'
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/merge-patch+json',
    'user-agent': 'swarm-pool'
  }
  const unreachable = (error: Error): never => {
    const reason = deadline.aborted ? 'timed out' : error.message
    throw new KubernetesError(`the Kubernetes API server cannot be reached (${reason})`)
  }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ ...server, path, method, headers, agent, signal: deadline }, resolve)
      .on('error', reject)
      .end(JSON.stringify(patch))
  }).catch(unreachable)
  const body = await text(response).catch(unreachable)
  const { statusCode, statusMessage } = response
  if (statusCode === 200) return JSON.parse(body) as T
  const message = tryParseJsonObject(body)?.['message']
  const reason = typeof message === 'string' ? message : statusMessage
  throw new KubernetesError(`the Kubernetes API server answered ${statusCode}: ${reason}`, statusCode)
}

/** Read for each request, because the kubelet rotates the token. */
async function serviceAccount(): Promise<{ host: string; port: string; token: string; ca: string }> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env
  const read = (name: string): Promise<string> => readFile(`${SERVICE_ACCOUNT_DIR}/${name}`, 'utf8').catch(() => '')
  const [token, ca] = await Promise.all([read('token'), read('ca.crt')])
  if (host === undefined || token === '' || ca === '')
    throw new KubernetesError('this pool is not in a pod with a service account; install it with the Helm chart')
  return { host, port, token: token.trim(), ca }
}
