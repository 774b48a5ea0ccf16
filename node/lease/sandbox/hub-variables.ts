/** Environment variables that point Hugging Face clients at the job's model hub, which the node serves. */
import { HUB_PREFIX } from '../../files/job-hub/request.ts'
import { JOB_API_URL } from './spec.ts'

type Variables = Readonly<Record<string, string>>

/**
 * Long, because the node sends a file only after verifying it, and has its own timeouts. The clients' default is 10 s.
 */
const TIMEOUT_SECONDS = '86400'
const HUB_VARIABLES: Variables = {
  HF_ENDPOINT: `${JOB_API_URL}${HUB_PREFIX}`,
  HF_HUB_ETAG_TIMEOUT: TIMEOUT_SECONDS,
  HF_HUB_DOWNLOAD_TIMEOUT: TIMEOUT_SECONDS
}
/** On a GPU, transformers would ask the hub for kernels, which it does not serve. */
const HUB_DEFAULTS: Variables = { USE_HUB_KERNELS: '0' }

/**
 * Adds the hub variables, unless the job has internet access or its own `HF_ENDPOINT`. The timeouts override the job's,
 * because a client that times out assumes that an optional file does not exist.
 */
export function withHub(env: Variables, hasInternet: boolean): Variables {
  return hasInternet || 'HF_ENDPOINT' in env ? env : { ...HUB_DEFAULTS, ...env, ...HUB_VARIABLES }
}

/** Removes the hub variables if the image sets its own `HF_ENDPOINT`. */
export function unlessImageHasHub(env: Variables, image: Variables): Variables {
  if (!('HF_ENDPOINT' in image)) return env
  return Object.fromEntries(Object.entries(env).filter(([name, value]) => HUB_VARIABLES[name] !== value))
}
