/**
 * Redacts paths, IDs and IP addresses from text for a bug report. Tools and drivers often include them in error
 * messages.
 */
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { ROOT } from '../../../core/installation.ts'
import type { CheckContext } from '../check.ts'
import { shareable } from '../shareable.ts'

/**
 * Matches an absolute path, or one that starts with `~/`. Paths can contain spaces, so a match runs to the end of the
 * clause. Does not match the slash in `0 MiB / 24576 MiB`.
 */
const PATH = /(?<![\w/])(?!(?<= )\/ \d)~?\/(?:(?![:;,] )[^\n()'"`])*/g
/** Paths that are safe to keep: devices, driver files, and libraries and programs in standard locations. */
const SYSTEM_PATH =
  /^(?:\/dev\/(?:nvidia[\w/-]*|kfd|dri\/\w+|net\/tun)|\/proc\/driver\/nvidia\/(?:version|params)|\/sys\/fs\/cgroup|(?:\/usr)?\/(?:s?bin|lib(?:64)?(?:\/[\w]+-linux-gnu|\/wsl\/lib)?(?:\/nvidia(?:-\d+|\/current|\/tesla(?:-\d+)?)?)?)\/[\w.+-]+)$/

/**
 * A generic value of the `python` setting, such as `python3.12`. Any other value is a user-chosen name or path, and is
 * redacted.
 */
const PLAIN_PYTHON = /^(?:python)?[\d.]*$/

export function redactMachineText(text: string, { config, env }: Pick<CheckContext, 'config' | 'env'>): string {
  // Paths known from the config and the environment are first replaced literally, so any characters in them are
  // covered. Their placeholder `/own` is itself a path, which `withoutPaths` then redacts.
  const privatePaths = [ROOT, tmpdir(), ...Object.values(config), ...Object.values(env)]
    .filter((value): value is string => typeof value === 'string' && /^\/.+\//.test(value) && !SYSTEM_PATH.test(value))
    .concat(config.python === undefined || PLAIN_PYTHON.test(config.python) ? [] : config.python)
    .sort((a, b) => b.length - a.length)
  return withoutIds(withoutPaths(shareable(privatePaths.reduce((rest, path) => rest.replaceAll(path, '/own'), text))))
}

/** Matches a GPU UUID or its prefix, any other UUID, a peer ID, or a GPU serial number. */
const ID = /\b(?:(?:GPU|MIG)-[\da-f]{4}[\da-f-]*…?|[\da-f]{8}(?:-?[\da-f]{4}){6}|12D3KooW\w+|\d{13}\b)/gi
/** Matches candidate IP addresses, but not a kernel version like `5.15.167.4-microsoft`. */
const ADDRESS = /(?<![\w.])(?:(?:\d+\.){3}\d+|(?:[\da-f]*:){2,}[\da-f]+)(?![\w-]|\.\d)/gi

function withoutIds(text: string): string {
  return text.replaceAll(ID, 'ID').replaceAll(ADDRESS, (match) => (isIP(match) === 0 ? match : 'ADDRESS'))
}

function withoutPaths(text: string): string {
  return text.replaceAll(PATH, (match) => {
    const [path = ''] = match.split(' ')
    const rest = match.slice(path.length)
    // A slash inside a later word may belong to this path. A slash after a space starts a new path.
    return SYSTEM_PATH.test(path) && !/^[^/]*[^/ ]\//.test(rest) ? path + withoutPaths(rest) : 'PATH'
  })
}
