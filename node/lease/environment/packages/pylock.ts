/** Reads and writes the lock files of uv, `pylock.toml` (PEP 751). */
import * as z from 'zod'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { type LockEntry, normalName } from './requirements.ts'
import { valueIn } from '../../../core/text/json.ts'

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
 * Turns a lock file, converted to JSON, into a lock. It lists the one wheel of each package that fits this host.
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
  /** Its package, for people. */
  name: string
  url: string
  /** Such as `torch-2.13.0-cp311-cp311-manylinux_2_28_x86_64.whl`. */
  fileName: string
}

/**
 * The wheels in such a lock file whose address and size the index gives. Those on this machine's disk, and those whose
 * address has a password, are left out.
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

/** Reads what pip or uv has written as JSON. @throws LayerError failed */
export function readFormat<T>(format: z.ZodType<T>, json: string, what: string): T {
  const { data, error: cause } = format.safeParse(valueIn(json))
  if (data !== undefined) return data
  throw new LayerError(LayerErrorCode.failed, `${what} has an unknown format: ${cause?.message}`, { cause })
}

/** A script for the environment's Python that prints `pylock.toml` as JSON, since uv writes TOML. */
export const PYLOCK_TO_JSON = `import json, tomllib
with open("pylock.toml", "rb") as file: print(json.dumps(tomllib.load(file), default=str))`

/** A lock file that names only versions. uv keeps to them where the requirements allow it. */
export function preferencesOf(versions: Iterable<readonly [name: string, version: string]>): string {
  const packages = [...versions].map(([name, version]) => `[[packages]]\nname = "${name}"\nversion = "${version}"\n`)
  return ['lock-version = "1.0"\ncreated-by = "swarm"\n', ...packages].join('\n')
}
