/** Makes a sentence about the machine fit for a report: tools and drivers name paths in their errors. */
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { ROOT } from '../../../core/installation.ts'
import type { CheckContext } from '../check.ts'
import { shareable } from '../shareable.ts'

/**
 * An absolute path, or one in the home folder. It may have blanks, so it ends only with its part of the sentence.
 * The slash in `0 MiB / 24576 MiB` is none.
 */
const PATH = /(?<![\w/])(?!(?<= )\/ \d)~?\/(?:(?![:;,] )[^\n()'"`])*/g
/** Devices, the driver's files, libraries and programs where a distribution puts them. */
const SYSTEM_PATH =
  /^(?:\/dev\/(?:nvidia[\w/-]*|kfd|dri\/\w+|net\/tun)|\/proc\/driver\/nvidia\/(?:version|params)|\/sys\/fs\/cgroup|(?:\/usr)?\/(?:s?bin|lib(?:64)?(?:\/[\w]+-linux-gnu|\/wsl\/lib)?(?:\/nvidia(?:-\d+|\/current|\/tesla(?:-\d+)?)?)?)\/[\w.+-]+)$/

/** Otherwise the setting is a person's own name or relative path for a Python. */
const PLAIN_PYTHON = /^(?:python)?[\d.]*$/

export function machineText(text: string, { config, env }: Pick<CheckContext, 'config' | 'env'>): string {
  // These are known as a whole, whatever characters they have.
  const own = [ROOT, tmpdir(), ...Object.values(config), ...Object.values(env)]
    .filter((value): value is string => typeof value === 'string' && /^\/.+\//.test(value) && !SYSTEM_PATH.test(value))
    .concat(config.python === undefined || PLAIN_PYTHON.test(config.python) ? [] : config.python)
    .sort((a, b) => b.length - a.length)
  return withoutIds(withoutPaths(shareable(own.reduce((rest, path) => rest.replaceAll(path, '/own'), text))))
}

/** A GPU's UUID or its beginning, any other UUID, a peer id, and a GPU's serial number. */
const ID = /\b(?:(?:GPU|MIG)-[\da-f]{4}[\da-f-]*…?|[\da-f]{8}(?:-?[\da-f]{4}){6}|12D3KooW\w+|\d{13}\b)/gi
/** What may be an IP address. The kernel version `5.15.167.4-microsoft` is none. */
const ADDRESS = /(?<![\w.])(?:(?:\d+\.){3}\d+|(?:[\da-f]*:){2,}[\da-f]+)(?![\w-]|\.\d)/gi

function withoutIds(text: string): string {
  return text.replaceAll(ID, 'ID').replaceAll(ADDRESS, (found) => (isIP(found) === 0 ? found : 'ADDRESS'))
}

function withoutPaths(text: string): string {
  return text.replaceAll(PATH, (found) => {
    const [path = ''] = found.split(' ')
    const rest = found.slice(path.length)
    // A slash within a later word may continue this path. One after a blank begins another.
    return SYSTEM_PATH.test(path) && !/^[^/]*[^/ ]\//.test(rest) ? path + withoutPaths(rest) : 'PATH'
  })
}
