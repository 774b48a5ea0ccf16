/** Finds the shell's variables that the program may need. Their values are checked at each submission. */
import { homedir } from 'node:os'
import { join } from 'node:path'
import { readCommand, shellTextOf } from '../../../files/project/command.ts'
import { listRepositoryCode, readCode } from '../../../files/project/listing.ts'
import { findEnvironment } from '../../../lease/environment/project/local/environment.ts'
import { namesIn } from '../../../machine/privileged/host/read.ts'
import type { Missing, ShellProject } from './missing.ts'
import { pathBelow, pathsIn, withSandboxPaths } from '../../../lease/sandbox/variable-paths.ts'
import { belongsToPackage, isPortableName, sensitiveKindOf } from './variable-rules.ts'

const FOREIGN_CODE = /(?:^|\/)(?:\.[^/]+|site-packages|node_modules|swarm-results)\//
/** These limits keep the search short in a large repository. */
const MAX_FILES = 1000
const MAX_FILE_BYTES = 256 * 1024

const REASONS = { url: 'is a URL', secret: 'looks like a secret', outside: 'is a path outside the project' }

export async function missingVariables(project: ShellProject): Promise<Missing[]> {
  const { dir, root, env } = project
  const names = Object.keys(env).filter((name) => isUndecided(name, project) && !problemOf(name, project))
  if (names.length === 0) return []
  const shellText = shellTextOf(readCommand(project.command, dir, root))
  const texts = (await projectCodeFiles(project)).map((path) => readCode(path, MAX_FILE_BYTES))
  const code = [shellText, project.fields.setup ?? '', ...texts].join('\n')
  const named = variablesIn(code, names)
  const packages = packagesOf(project, code)
  // Many unrelated variables point into a home directory.
  const isHome = pathBelow(root, env['HOME'] ?? homedir()) !== undefined
  return names.toSorted().flatMap((name): Missing[] => {
    const paths = pathsIn(env[name] ?? '', dir)
    if (!named.has(name) && !belongsToPackage(name, packages) && (isHome || paths.length === 0)) return []
    const isAbove = project.fields.repository !== true && paths.some((path) => pathBelow(dir, path) === undefined)
    return [{ kind: 'variable', name, label: name, fields: { shellEnv: [name], ...(isAbove && { repository: true }) } }]
  })
}

/** Those of the names that the code has as 'NAME', $NAME, ${NAME}, make's $(NAME), or Hydra's env:NAME. */
export function variablesIn(code: string, names: readonly string[]): Set<string> {
  if (names.length === 0) return new Set()
  const any = names.join('|')
  const uses = code.matchAll(new RegExp(String.raw`["'](${any})\\?["']|(?:\$[{(]?|env:)(${any})\b`, 'g'))
  return new Set(Array.from(uses, ([, quoted, expanded = '']) => quoted ?? expanded))
}

/** Warns of each variable that the user once agreed to send, but whose value must now stay here. */
export function withheldVariables(project: ShellProject, remembered: readonly string[]): string[] {
  return remembered.flatMap((name) => {
    const problem = isUndecided(name, project) && problemOf(name, project)
    return problem
      ? `${name} is not sent, because its value ${REASONS[problem]}; to send it, add --shell-env ${name}`
      : []
  })
}

function isUndecided(name: string, { fields: { env = [], shellEnv = [] } }: ShellProject): boolean {
  return isPortableName(name) && ![...env, ...shellEnv].some((pair) => pair.split('=', 1)[0] === name)
}

function problemOf(name: string, { dir, root, env }: ShellProject): keyof typeof REASONS | undefined {
  const value = env[name] ?? ''
  const sent = withSandboxPaths(value, root)
  if (value.includes('://')) return 'url'
  const isOutside = pathsIn(value, dir).some((path) => pathBelow(root, path) === undefined)
  return isOutside ? 'outside' : sensitiveKindOf(sent)
}

/** The project's source files, beginning with those nearest to the working directory. */
export async function projectCodeFiles({ dir, root }: ShellProject): Promise<string[]> {
  // The upload reports a directory that cannot be listed.
  const paths = await listRepositoryCode(dir, root).catch(() => [])
  const isAbove = (file: string): number => Number(!file.startsWith(`${dir}/`))
  return paths
    .filter((path) => !FOREIGN_CODE.test(path))
    .map((path) => join(root, path))
    .sort((a, b) => isAbove(a) - isAbove(b) || a.length - b.length)
    .slice(0, MAX_FILES)
}

/** Without a virtualenv or conda environment, the code's imports show what is installed. */
function packagesOf({ dir, env }: ShellProject, code: string): Set<string> {
  const installed = findEnvironment(dir, env)?.sites.flatMap((site) => namesIn(site))
  const names =
    installed ?? Array.from(code.matchAll(/^[ \t]*(?:import|from) (?!os\b)(\w+)/gm), ([, name = '']) => name)
  return new Set(names.map((name) => name.toLowerCase().replace(/[-.].*/, '')))
}
