/** Files that a server compresses although nobody asked it to. */
import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'

export const ACCEPT_GZIP = { 'accept-encoding': 'gzip' }

/** Whether the body has to be decompressed. Servers also give this header to files that are archives themselves. */
export function isGzipped({ headers }: IncomingMessage, path: string): boolean {
  return /^(x-)?gzip$/i.test(headers['content-encoding'] ?? '') && !/\.\w*gz(ip)?$/i.test(path)
}

/** Owns the body, and fails if that fails or is cut off. */
export function gunzipped(body: Readable): Readable {
  return pipeline(body, createGunzip(), () => {})
}
