/** Reads what an image says of itself, its `config.json`. */
import { imageArchitecture, imageConfigIn } from '../../files/images/image-manifest.ts'
import { OWN_ID } from '../../machine/privileged/image.ts'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { namesInLayer, readFromLayers } from './layer-files.ts'

export interface ImageUser {
  name: string
  home: string
}

/** What an image says of its programs. */
export interface ImageSettings {
  /** The program before the command. */
  entrypoint: readonly string[]
  /** Its CMD. */
  command?: readonly string[]
  /** For the worker of a map: its Python, and the image's WORKDIR without links. */
  worker?: { python: string; workdir: string }
  variables: Readonly<Record<string, string>>
  /** Its folder with CUDA's forward compatibility libraries, if this provider's driver needs them. */
  cudaCompat?: string | undefined
  /** Where its programs start. */
  folder: string
  user: ImageUser
}

/** Where a C library has the program that loads others. In most images, those in `/` are links to those in `/usr`. */
const LOADER_FOLDERS = ['lib', 'lib64', 'usr/lib', 'usr/lib64']

/**
 * @param layers host folders of the layers, the highest first
 * @returns also the files that its root folder gets for this job
 * @throws ImageUseError broken
 */
export function readSettings(
  text: string,
  layers: readonly string[]
): { settings: ImageSettings; files: Record<string, string> } {
  const read = imageConfigIn(text)
  const platform = read === undefined ? 'no platform' : `${read.os}/${read.architecture}`
  const own = `linux/${imageArchitecture(process.arch)}`
  if (read === undefined || platform !== own)
    throw new ImageUseError(ImageUseErrorCode.broken, `the image is for ${platform}, and this provider is ${own}`)
  const { Env, Entrypoint, Cmd, WorkingDir = '', User } = read.config
  const { user, files } = usersOf(layers, User)
  const settings = {
    entrypoint: words(Entrypoint),
    ...(Cmd === undefined ? {} : { command: words(Cmd) }),
    variables: Object.fromEntries(words(Env).flatMap(variableOf)),
    folder: WorkingDir.startsWith('/') ? WorkingDir : '/',
    user
  }
  return { settings, files }
}

/**
 * CUDA's driver needs the usual C library.
 * @param layers host folders of the layers
 * @throws ImageUseError broken
 */
export function checkCuda(layers: readonly string[]): void {
  const has = (name: RegExp): boolean =>
    layers.some((layer) => LOADER_FOLDERS.some((folder) => namesInLayer(layer, folder).some((file) => name.test(file))))
  if (!has(/^ld-musl-/) || has(/^ld-linux-/)) return
  throw new ImageUseError(
    ImageUseErrorCode.broken,
    'the image uses musl libc (like Alpine), which CUDA does not support: use a Debian or Ubuntu image'
  )
}

/** No program can get a text with a NUL in it. */
function words(list: readonly string[] = []): string[] {
  return list.filter((word) => !word.includes('\0'))
}

/** As with Docker, a name such as `discovery.type` counts too, although no shell could export it. */
function variableOf(text: string): Array<[string, string]> {
  const [, name = '', value = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? []
  return name === '' ? [] : [[name, value]]
}

/**
 * Makes the lists of users and groups. A job has a user of its own in an image too, to whom all files belong. Many programs
 * ask for the name and the home of the user as whom they run, so the image gets a list with that one.
 * @param layers host folders of the layers, the highest first
 * @param asked `User` of the image: a name or a number, maybe with a group after a colon
 */
function usersOf(layers: readonly string[], asked = ''): { user: ImageUser; files: Record<string, string> } {
  const [users, groups] = ['passwd', 'group'].map((name) => linesOf(readFromLayers(layers, `etc/${name}`)))
  const [wanted = ''] = asked.split(':')
  const known = users?.find((line) => line.split(':').slice(0, 3).includes(wanted) && wanted !== '')?.split(':')
  const isRoot = known === undefined || known[2] === '0'
  const name = isRoot ? 'job' : (known[0] ?? 'job')
  const home = isRoot ? '/root' : known[5] || '/'
  const shell = known?.[6] ?? '/bin/sh'
  const others = (lines: readonly string[] = []): string[] => lines.filter((line) => !line.startsWith(`${name}:`))
  return {
    user: { name, home },
    files: {
      '/etc/passwd': asText([`${name}:x:${OWN_ID}:${OWN_ID}::${home}:${shell}`, ...others(users)]),
      '/etc/group': asText([`${name}:x:${OWN_ID}:`, ...others(groups)])
    }
  }
}

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line.includes(':'))
}

function asText(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`
}
