/** Parses an image's `config.json`. */
import { imageArchitecture, imageConfigIn } from '../../files/images/image-manifest.ts'
import { UID_PLACEHOLDER } from '../../machine/privileged/image.ts'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { namesInLayer, readFromLayers } from './layer-files.ts'

export interface ImageUser {
  name: string
  home: string
}

/** How an image's programs are started. */
export interface ImageSettings {
  /** Its ENTRYPOINT, which is prepended to the command. */
  entrypoint: readonly string[]
  /** Its CMD. */
  command?: readonly string[]
  /** For a map worker: its Python, and the image's WORKDIR with symlinks resolved. */
  worker?: { python: string; workdir: string }
  variables: Readonly<Record<string, string>>
  /** Its folder with CUDA's forward compatibility libraries, if this provider's driver needs them. */
  cudaCompat?: string | undefined
  /** The working directory of its programs. */
  folder: string
  user: ImageUser
}

/** Directories that may hold the C library's dynamic loader. In most images, those in `/` are symlinks into `/usr`. */
const LOADER_FOLDERS = ['lib', 'lib64', 'usr/lib', 'usr/lib64']

/**
 * @param layers the layers' host directories, topmost first
 * @param home replaces the home directory of the image's user
 * @returns the settings, and the files to add to the image's root file system for this job
 * @throws ImageUseError broken
 */
export function readSettings(
  text: string,
  layers: readonly string[],
  home?: string
): { settings: ImageSettings; files: Record<string, string> } {
  const image = imageConfigIn(text)
  const platform = image === undefined ? 'no platform' : `${image.os}/${image.architecture}`
  const hostPlatform = `linux/${imageArchitecture(process.arch)}`
  if (image === undefined || platform !== hostPlatform)
    throw new ImageUseError(
      ImageUseErrorCode.broken,
      `the image is for ${platform}, and this provider is ${hostPlatform}`
    )
  const { Env, Entrypoint, Cmd, WorkingDir = '', User } = image.config
  const { user, files } = generateUserFiles(layers, User, home)
  const settings = {
    entrypoint: withoutNul(Entrypoint),
    ...(Cmd === undefined ? {} : { command: withoutNul(Cmd) }),
    variables: Object.fromEntries(withoutNul(Env).flatMap(variableOf)),
    folder: WorkingDir.startsWith('/') ? WorkingDir : '/',
    user
  }
  return { settings, files }
}

/**
 * Rejects musl-based images, since the CUDA driver needs glibc.
 * @param layers the layers' host directories
 * @throws ImageUseError broken
 */
export function rejectMuslImage(layers: readonly string[]): void {
  const has = (name: RegExp): boolean =>
    layers.some((layer) => LOADER_FOLDERS.some((folder) => namesInLayer(layer, folder).some((file) => name.test(file))))
  if (!has(/^ld-musl-/) || has(/^ld-linux-/)) return
  throw new ImageUseError(
    ImageUseErrorCode.broken,
    'the image uses musl libc (like Alpine), which CUDA does not support: use a Debian or Ubuntu image'
  )
}

/** Drops strings that contain NUL, which cannot be passed to a process. */
function withoutNul(list: readonly string[] = []): string[] {
  return list.filter((word) => !word.includes('\0'))
}

/** Parses `NAME=value`. Like Docker, accepts names such as `discovery.type`, which no shell could export. */
function variableOf(text: string): Array<[string, string]> {
  const [, name = '', value = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? []
  return name === '' ? [] : [[name, value]]
}

/**
 * Generates `/etc/passwd` and `/etc/group`. In an image too, a job runs as its own user, who owns all files. Many
 * programs look up the current user's name and home, so that user needs an entry.
 * @param layers the layers' host directories, topmost first
 * @param userSpec the image's `User`: a name or UID, optionally followed by a colon and a group
 */
function generateUserFiles(
  layers: readonly string[],
  userSpec = '',
  jobHome?: string
): { user: ImageUser; files: Record<string, string> } {
  const [users, groups] = ['passwd', 'group'].map((name) => linesOf(readFromLayers(layers, `etc/${name}`)))
  const [nameOrUid = ''] = userSpec.split(':')
  const passwdEntry = users
    ?.find((line) => line.split(':').slice(0, 3).includes(nameOrUid) && nameOrUid !== '')
    ?.split(':')
  const isRoot = passwdEntry === undefined || passwdEntry[2] === '0'
  const name = isRoot ? 'job' : (passwdEntry[0] ?? 'job')
  const home = jobHome ?? (isRoot ? '/root' : passwdEntry[5] || '/')
  const shell = passwdEntry?.[6] ?? '/bin/sh'
  const otherEntries = (lines: readonly string[] = []): string[] => lines.filter((line) => !line.startsWith(`${name}:`))
  return {
    user: { name, home },
    files: {
      '/etc/passwd': asText([
        `${name}:x:${UID_PLACEHOLDER}:${UID_PLACEHOLDER}::${home}:${shell}`,
        ...otherEntries(users)
      ]),
      '/etc/group': asText([`${name}:x:${UID_PLACEHOLDER}:`, ...otherEntries(groups)])
    }
  }
}

function linesOf(text: string): string[] {
  return text.split('\n').filter((line) => line.includes(':'))
}

function asText(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`
}
