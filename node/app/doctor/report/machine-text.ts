/** Makes a sentence about the machine fit for a report: tools and drivers name paths in their errors. */
import { tmpdir } from 'node:os'
import { ROOT } from '../../../core/installation.ts'
import type { CheckContext } from '../check.ts'
import { shareable } from '../shareable.ts'

/** An absolute path, or one in the home folder. It may have blanks, so it ends only with its part of the sentence. */
const PATH = /(?<![\w/])~?\/(?:(?![:;,] )[^\n()'"`])*/g
/** Devices, libraries and programs where a distribution puts them. */
const SYSTEM_PATH =
  /^(?:\/dev\/(?:nvidia[\w/-]*|kfd|dri\/\w+|net\/tun)|\/sys\/fs\/cgroup|(?:\/usr)?\/(?:s?bin|lib(?:64)?(?:\/[\w]+-linux-gnu|\/wsl\/lib)?)\/[\w.+-]+)$/

/** Otherwise the setting is a person's own name or relative path for a Python. */
const PLAIN_PYTHON = /^(?:python)?[\d.]*$/

export function machineText(text: string, { config, env }: Pick<CheckContext, 'config' | 'env'>): string {
  // These are known as a whole, whatever characters they have.
  const own = [ROOT, tmpdir(), ...Object.values(config), ...Object.values(env)]
    .filter((value): value is string => typeof value === 'string' && /^\/.+\//.test(value) && !SYSTEM_PATH.test(value))
    .concat(config.python === undefined || PLAIN_PYTHON.test(config.python) ? [] : config.python)
    .sort((a, b) => b.length - a.length)
  const plain = shareable(own.reduce((rest, path) => rest.replaceAll(path, '/own'), text))
  return plain.replaceAll(PATH, (found) => {
    const [path = '', ...words] = found.split(' ')
    return SYSTEM_PATH.test(path) && !words.join('').includes('/') ? found : 'PATH'
  })
}
