/**
 * Reads the user's hub settings from the same variables as Hugging Face's client: `HF_ENDPOINT`, timeouts, proxies and
 * certificates. They apply only on the requester. Providers use the hub that their owners chose.
 */
import { join } from 'node:path'
import { HUB_ADDRESS } from '../../core/config/groups/provider.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { TOKEN_PATTERN } from '../web/stored-tokens.ts'
import type { HubOptions } from './hub-client.ts'
import { pastedValue } from '../../core/text/pasted.ts'
import { peekText } from '../../core/disk/text-file.ts'

export const PUBLIC_HUB = 'https://huggingface.co'
const HUB_URL = new RegExp(`^${HUB_ADDRESS}$`)
/** The maximum idle timeout that the variables can set. Hugging Face's client has no such cap. */
const MAX_IDLE_TIMEOUT_MS = 20 * 60_000

/** The hub from `HF_ENDPOINT`, or undefined if it is not set. Throws if it is not a valid URL. */
export function namedHub(env: NodeJS.ProcessEnv): string | undefined {
  const hub = env['HF_ENDPOINT']?.trim() ?? ''
  if (hub === '') return undefined
  if (HUB_URL.test(hub)) return hub.replace(/\/+$/, '')
  throw new Error(`HF_ENDPOINT: '${hub}' is not accepted; use a URL like ${PUBLIC_HUB}`)
}

/**
 * The connection options for the hub. `silentMs` is the idle timeout. Throws if a file that a variable names cannot be
 * read.
 */
export function hubOptions(env: NodeJS.ProcessEnv): HubOptions {
  const seconds = [env['HF_HUB_DOWNLOAD_TIMEOUT'], env['HF_HUB_ETAG_TIMEOUT']].map(Number).filter((each) => each > 0)
  return {
    ...(seconds.length === 0 ? {} : { silentMs: Math.min(MAX_IDLE_TIMEOUT_MS, Math.max(...seconds) * 1000) }),
    ...ownWebOptions(env)
  }
}

/**
 * The user's token for gated and private models, from the same locations as Hugging Face's client. The node that
 * manages the work sends it only to its hub, never to a provider. Undefined if the user has none, or has disabled
 * implicit token use.
 */
export function personalToken(env: NodeJS.ProcessEnv): string | undefined {
  if (/^(1|true|yes|on)$/i.test(env['HF_HUB_DISABLE_IMPLICIT_TOKEN'] ?? '')) return undefined
  const token = pastedValue(env['HF_TOKEN'] || env['HUGGING_FACE_HUB_TOKEN'] || readToken(env))
  return TOKEN_PATTERN.test(token) ? token : undefined
}

/** Reads the token that `hf auth login` stored. */
function readToken(env: NodeJS.ProcessEnv): string {
  const file = env['HF_TOKEN_PATH'] || join(env['HF_HOME'] || join(cacheFolder(env), 'huggingface'), 'token')
  return peekText(file)
}
