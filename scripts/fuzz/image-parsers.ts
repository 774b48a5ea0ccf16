/**
 * Fuzz targets for container image names, registry responses and image files. Any user who names an image controls
 * these inputs. Each target has seed inputs (`samples`), and may list tokens to insert (`words`) and the errors that it
 * is allowed to throw (`refuses`).
 */
import { layerOf, miniImage } from '../../node/files/images/_mini-image.ts'
import { indexOf } from '../../node/files/images/_registry.ts'
import { parseChallenges } from '../../node/files/images/registry.ts'
import { ImageError } from '../../node/files/images/errors.ts'
import {
  choosePlatform,
  MAX_MANIFEST_BYTES,
  readImageConfig,
  readManifest
} from '../../node/files/images/image-manifest.ts'
import { parseLogin } from '../../node/files/images/login.ts'
import { parseImageName, parsePinnedAddress } from '../../node/files/images/name.ts'
import type { Parser } from './fuzz.ts'

/** Large enough to expose quadratic run time. */
const MAX_INPUT_BYTES = Math.min(MAX_MANIFEST_BYTES, 64 * 1024)
const DIGEST = `sha256:${'0a'.repeat(32)}`
const IMAGE = miniImage([layerOf({ a: 'x' })], { config: { Cmd: ['a'], Env: ['A=1'] } })
const JSON_WORDS = [
  '{',
  '}',
  '[',
  ']',
  ',',
  '"digest":',
  '"size":',
  '"mediaType":',
  '"platform":',
  'null',
  `"${DIGEST}"`
]

const textParser = (parse: (text: string) => unknown) => (input: Buffer) => parse(input.toString())

export const IMAGE_PARSERS: readonly Parser[] = [
  {
    name: 'image-name',
    samples: [`ghcr.io/a/b__c:1.2@${DIGEST}`, 'localhost:5000/x', 'pytorch/pytorch:2.9.0-cuda13.0-cudnn9-runtime'],
    words: [':', '/', '@', '.', '-', '__', DIGEST, 'docker://', '[::1]'],
    maxBytes: MAX_INPUT_BYTES,
    parse: textParser(parseImageName),
    refuses: [ImageError]
  },
  {
    name: 'image-address',
    samples: [`oci:ghcr.io/a/b@${DIGEST}`],
    words: ['oci:', '/', '@', DIGEST, '..'],
    maxBytes: MAX_INPUT_BYTES,
    parse: textParser(parsePinnedAddress)
  },
  {
    name: 'image-manifest',
    samples: [IMAGE.manifest, indexOf([IMAGE, IMAGE])[0]],
    words: JSON_WORDS,
    maxBytes: MAX_INPUT_BYTES,
    parse: (input) => {
      const manifest = readManifest(input, 'x')
      return 'index' in manifest ? choosePlatform(manifest.index, 'x') : manifest
    },
    refuses: [ImageError]
  },
  {
    name: 'image-config',
    samples: [...IMAGE.blobs.values()].slice(0, 1),
    words: [...JSON_WORDS, '"config":', '"Env":', '"os":', '"linux"'],
    maxBytes: MAX_INPUT_BYTES,
    parse: (input) => readImageConfig(input, 'x'),
    refuses: [ImageError]
  },
  {
    name: 'registry-challenge',
    samples: ['Bearer realm="https://auth.docker.io/token",service="registry.docker.io",scope="repository:a/b:pull"'],
    words: ['Bearer ', 'Basic ', 'realm=', '"', ',', '=', '\\'],
    maxBytes: MAX_INPUT_BYTES,
    parse: textParser(parseChallenges)
  },
  {
    name: 'registry-login',
    samples: ['basic:bWU6c2VjcmV0', 'identity:eA=='],
    words: ['basic:', 'identity:', '='],
    maxBytes: MAX_INPUT_BYTES,
    parse: textParser(parseLogin)
  }
]
