/** Gzip handling for files that a server compresses even though the client did not request it. */
import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'

export const ACCEPT_GZIP = { 'accept-encoding': 'gzip' }

/** Whether the body must be decompressed. Servers also send this header for files that are gzip archives themselves. */
export function isGzipped({ headers }: IncomingMessage, path: string): boolean {
  return /^(x-)?gzip$/i.test(headers['content-encoding'] ?? '') && !/\.\w*gz(ip)?$/i.test(path)
}

/** Decompresses the body, and takes ownership of it. Fails if the body fails or is truncated. */
export function gunzipped(body: Readable): Readable {
  return pipeline(body, createGunzip(), () => {})
}
