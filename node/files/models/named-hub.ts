/**
 * The hub that a person names for their own jobs, as for Hugging Face's own client: with `HF_ENDPOINT`, and with the
 * variables for slow hubs, proxies and certificates. Only the node whose job it is heeds them. Providers ask the hub that
 * their owners chose.
 */
import { join } from 'node:path'
import { HUB_ADDRESS } from '../../core/config/groups/provider.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { TOKEN } from '../web/stored-tokens.ts'
import type { HubOptions } from './hub-client.ts'
import { pastedValue } from '../../core/text/pasted.ts'
import { peekText } from '../../core/disk/text-file.ts'

export const PUBLIC_HUB = 'https://huggingface.co'
const HUB_URL = new RegExp(`^${HUB_ADDRESS}$`)
/** The longest silence that such a variable may allow. The standard client knows no limit. */
const MAX_SILENT_MS = 20 * 60_000

/** The hub of `HF_ENDPOINT`. Undefined if none is set. Throws for a text that is no address. */
export function namedHub(env: NodeJS.ProcessEnv): string | undefined {
  const hub = env['HF_ENDPOINT']?.trim() ?? ''
  if (hub === '') return undefined
  if (HUB_URL.test(hub)) return hub.replace(/\/+$/, '')
  throw new Error(`HF_ENDPOINT: '${hub}' is not accepted; use a URL like ${PUBLIC_HUB}`)
}

/** How the hub is reached. Throws if a file that a variable names cannot be read. */
export function hubOptions(env: NodeJS.ProcessEnv): HubOptions {
  const seconds = [env['HF_HUB_DOWNLOAD_TIMEOUT'], env['HF_HUB_ETAG_TIMEOUT']].map(Number).filter((each) => each > 0)
  return {
    ...(seconds.length === 0 ? {} : { silentMs: Math.min(MAX_SILENT_MS, Math.max(...seconds) * 1000) }),
    ...ownWebOptions(env)
  }
}

/**
 * The token with which a person reads gated and private models. It is found where Hugging Face's own client has it. Only the
 * person's own node knows it: it goes to the hub for which it is, and to no provider. Undefined if the person has none, or
 * does not want it to be sent by itself.
 */
export function personalToken(env: NodeJS.ProcessEnv): string | undefined {
  if (/^(1|true|yes|on)$/i.test(env['HF_HUB_DISABLE_IMPLICIT_TOKEN'] ?? '')) return undefined
  const token = pastedValue(env['HF_TOKEN'] || env['HUGGING_FACE_HUB_TOKEN'] || readToken(env))
  return TOKEN.test(token) ? token : undefined
}

/** What `hf auth login` has stored. */
function readToken(env: NodeJS.ProcessEnv): string {
  const file = env['HF_TOKEN_PATH'] || join(env['HF_HOME'] || join(cacheFolder(env), 'huggingface'), 'token')
  return peekText(file)
}
