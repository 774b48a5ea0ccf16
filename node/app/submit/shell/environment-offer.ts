/** Decides whether the whole local environment is worth offering for a job. */
import { peekText } from '../../../core/disk/text-file.ts'
import { listCode } from '../../../files/project/listing.ts'
import { LayerError } from '../../../lease/environment/errors.ts'
import { defaultPackages, UNKNOWN_NEEDS } from '../../../lease/environment/project/packages.ts'
import { type ProgramNeeds, programNeeds } from '../../../lease/environment/project/program/imports.ts'
import { isPlainCommand } from '../../../lease/environment/project/program/plain-command.ts'
import { UNLOCKED_MODULES } from '../../../lease/environment/project/program/python-modules.ts'
import {
  differingDistributions,
  loadableDistributions,
  usedDistributions
} from '../../../lease/environment/project/local/comparison.ts'
import { cudaBuild, isCpuBuild } from '../../../lease/environment/project/local/dependencies.ts'
import { type Distributions, readDistributions } from '../../../lease/environment/project/local/distributions.ts'
import type { LocalRequest } from '../../../lease/environment/project/local/packages.ts'
import { missingImports } from '../../../lease/environment/project/local/use.ts'

interface OfferRequest extends Omit<LocalRequest, 'all' | 'needs'> {
  root: string
  command: readonly string[]
  isOpen?: boolean | undefined
  without?: readonly string[] | undefined
  /** Whether the job takes versions from this environment anyway. */
  isDefault: boolean
  isCpuOnly: boolean
}

/** The import scanner assumes that this program may run any file of the project. */
const ANY_FILE = ['python', '-c', 'import runpy']

/** Returns the number of packages, and the lock that they would override. */
export async function findOffer(request: OfferRequest): Promise<{ count: number; lock?: string } | undefined> {
  const { dir, command, environment, env, isOpen = false, isDefault, isCpuOnly, without = [] } = request
  const listFiles = async (): Promise<string[]> => await listCode(dir, without).catch(() => [])
  const needs = isOpen ? UNKNOWN_NEEDS : await programNeeds(dir, command, listFiles, env['PYTHONPATH'])
  const isPlain = !isOpen && isPlainCommand(dir, command, needs)
  if (isPlain && needs.imports.size === 0) return undefined
  const all = readDistributions(environment)
  const used = usedDistributions(all, needs)
  if (used.length === 0) {
    if (!needs.startsUnseen && !needs.importsByName) return undefined
    const isRelated =
      environment.label === '.venv' || usedDistributions(all, await programNeeds(dir, ANY_FILE, listFiles)).length > 0
    if (!isRelated) return undefined
  }
  const relevant = isPlain ? used : [...used, ...loadableDistributions(all)]
  if (relevant.length === 0 || (await lacksImports(all, needs, request))) return undefined
  try {
    const choice = await defaultPackages(dir, needs, {
      env,
      environment: isDefault ? environment : undefined
    })
    const { file, from, local } = choice
    const torch = relevant.find(({ name }) => name === 'torch')
    const build = torch && !isCpuOnly ? cudaBuild(torch, all) : undefined
    const differs =
      !isDefault ||
      local?.differs === true ||
      (build !== undefined && !file.options.some((option) => option.includes(build))) ||
      (isCpuOnly &&
        torch !== undefined &&
        isCpuBuild(torch) &&
        !file.options.some((option) => option.includes('/whl/cpu'))) ||
      differingDistributions(all, choice, dir).some((each) => relevant.includes(each))
    return differs ? { count: all.size, ...(from.includes('lock') && { lock: from }) } : undefined
  } catch (error) {
    if (!(error instanceof LayerError)) throw error
    return { count: all.size }
  }
}

/** Conditional imports do not count, nor do the repository's own modules, which a program can add to `sys.path`. */
async function lacksImports(all: Distributions, needs: ProgramNeeds, request: OfferRequest): Promise<boolean> {
  const missing = missingImports(all, needs).filter((name) => /^[a-z]\w*$/i.test(name) && !UNLOCKED_MODULES.has(name))
  if (missing.length === 0) return false
  const code = [...needs.files].flatMap((path) => (path.endsWith('.py') ? peekText(path) : [])).join('\n')
  const files = await listCode(request.root, request.without ?? []).catch(() => [])
  const ownModules = new Set(files.flatMap((path) => /^(.*)\.pyx?$/.exec(path)?.[1]?.split('/') ?? []))
  const isConditional = (name: string): boolean => {
    const lines = code.match(new RegExp(`^.*\\b(from|import) +([\\w. ]+, *)*${name}\\b`, 'gm'))
    return lines?.every((line) => !/^(from|import) /.test(line)) === true
  }
  return missing.some((name) => !ownModules.has(name) && !isConditional(name))
}
