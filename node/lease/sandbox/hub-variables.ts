/** Points Hugging Face's clients at the job's hub. */
import { HUB_PREFIX } from '../../files/job-hub/request.ts'
import { JOB_API_URL } from './spec.ts'

type Variables = Readonly<Record<string, string>>

/** The node sends a file only once it is verified, and has its own deadlines. The clients' default is 10 s. */
const TIMEOUT_SECONDS = '86400'
const HUB_VARIABLES: Variables = {
  HF_ENDPOINT: `${JOB_API_URL}${HUB_PREFIX}`,
  HF_HUB_ETAG_TIMEOUT: TIMEOUT_SECONDS,
  HF_HUB_DOWNLOAD_TIMEOUT: TIMEOUT_SECONDS
}
/** On a GPU, transformers would ask the hub for kernels, which it does not serve. */
const HUB_DEFAULTS: Variables = { USE_HUB_KERNELS: '0' }

/** The timeouts replace the job's own, because a client that gives up takes an optional file to be absent. */
export function withHub(env: Variables, hasInternet: boolean): Variables {
  return hasInternet || 'HF_ENDPOINT' in env ? env : { ...HUB_DEFAULTS, ...env, ...HUB_VARIABLES }
}

/** An image's own `HF_ENDPOINT` takes precedence over the job's hub too. */
export function unlessImageHasHub(env: Variables, image: Variables): Variables {
  if (!('HF_ENDPOINT' in image)) return env
  return Object.fromEntries(Object.entries(env).filter(([name, value]) => HUB_VARIABLES[name] !== value))
}
