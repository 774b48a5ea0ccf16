/** Reads and writes the lock files of uv, `pylock.toml` (PEP 751). */
import * as z from 'zod'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { type LockEntry, normalName } from './requirements.ts'
import { tryParseJson } from '../../../core/text/json.ts'

const UV_LOCK = "uv's lock"

const Pylock = z.looseObject({
  'lock-version': z.string().startsWith('1.'),
  packages: z
    .array(
      z.looseObject({
        name: z.string(),
        version: z.string(),
        wheels: z
          .array(
            z.looseObject({
              url: z.string().optional(),
              path: z.string().optional(),
              size: z.number().int().positive().optional(),
              hashes: z.looseObject({ sha256: z.string().regex(/^[0-9a-f]{64}$/) })
            })
          )
          .min(1)
      })
    )
    .default([])
})

/**
 * Parses a lock file that was converted to JSON. For each package, the file lists the one wheel that fits this host.
 * @throws LayerError failed
 */
export function parsePylock(json: string): LockEntry[] {
  return readFormat(Pylock, json, UV_LOCK).packages.map(({ name, version, wheels }) => ({
    name: normalName(name),
    version,
    marker: '',
    hashes: wheels.map(({ hashes }) => hashes.sha256)
  }))
}

/** A wheel that an index offers over the network. */
export interface IndexedWheel extends Blob {
  /** The package name, for display. */
  name: string
  url: string
  /** Such as `torch-2.13.0-cp311-cp311-manylinux_2_28_x86_64.whl`. */
  fileName: string
}

/**
 * The wheels in a lock file for which the index gives a URL and a size. Omits local files, and URLs that contain
 * credentials.
 * @throws LayerError failed
 */
export function wheelsOf(json: string): IndexedWheel[] {
  return readFormat(Pylock, json, UV_LOCK).packages.flatMap(({ name, wheels }) =>
    wheels.flatMap(({ url = '', size: sizeBytes = 0, hashes: { sha256 } }) => {
      const { protocol = '', username = '', pathname = '' } = URL.parse(url) ?? {}
      const fileName = decodeURIComponent(pathname.split('/').at(-1) ?? '')
      const isPlain = /^https?:$/.test(protocol) && username === '' && /^[\w.!+-]+\.whl$/.test(fileName)
      return isPlain && sizeBytes > 0 ? [{ name, url, fileName, sha256, sizeBytes }] : []
    })
  )
}

/**
 * Parses and validates JSON output from pip or uv.
 * @throws LayerError failed
 */
export function readFormat<T>(format: z.ZodType<T>, json: string, label: string): T {
  const { data, error: cause } = format.safeParse(tryParseJson(json))
  if (data !== undefined) return data
  throw new LayerError(LayerErrorCode.failed, `${label} has an unknown format: ${cause?.message}`, { cause })
}

/** A script for the environment's Python that prints `pylock.toml` as JSON, since uv writes TOML. */
export const PYLOCK_TO_JSON = `import json, tomllib
with open("pylock.toml", "rb") as file: print(json.dumps(tomllib.load(file), default=str))`

/** Builds a lock file that lists only versions. uv prefers them where the requirements allow it. */
export function preferencesOf(versions: Iterable<readonly [name: string, version: string]>): string {
  const packages = [...versions].map(([name, version]) => `[[packages]]\nname = "${name}"\nversion = "${version}"\n`)
  return ['lock-version = "1.0"\ncreated-by = "swarm"\n', ...packages].join('\n')
}
