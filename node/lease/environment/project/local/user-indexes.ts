/** The package indexes that the user's pip and uv are set to use. Installed metadata does not record its index. */
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { peekText } from '../../../../core/disk/text-file.ts'
import { homeFolder } from '../../../../core/disk/user-folders.ts'
import { PUBLIC_INDEX } from '../../packages/uv.ts'
import { indexId } from '../../packages/optional-requirements.ts'
import { type IndexUse, isPypi, isVendor, MAIN_DEPENDENCIES_ONLY } from '../declared.ts'
import { readPipLines } from '../pip-lines.ts'
import { Sources, uvIndexesIn } from '../sources.ts'

const PIP_SETTINGS = { 'extra-index-url': 'first', 'find-links': 'links', 'index-url': 'default' } as const
const UV_VARIABLES = {
  UV_INDEX: 'first',
  UV_EXTRA_INDEX_URL: 'first',
  UV_FIND_LINKS: 'links',
  UV_DEFAULT_INDEX: 'default',
  UV_INDEX_URL: 'default'
} as const
const PYPI: IndexUse = { url: PUBLIC_INDEX, role: 'default' }

/** Returns the indexes in search order. PyPI comes last, unless another default index replaces it. */
export async function userIndexes(dir: string, prefix: string, env: NodeJS.ProcessEnv): Promise<IndexUse[]> {
  const config = env['XDG_CONFIG_HOME'] ?? join(homeFolder(env), '.config')
  const pip = pipSettings(pipFiles(config, prefix, env), env)
  const hasNoIndex = /^(1|true|yes|on)$/i.test(pip('no-index').join())
  const pipIndexes = Object.entries(PIP_SETTINGS).flatMap(([key, role]) =>
    hasNoIndex && role !== 'links' ? [] : pip(key).map((url) => ({ url, role }))
  )
  const uvFiles = [env['UV_CONFIG_FILE'] ?? join(config, 'uv', 'uv.toml'), '/etc/uv/uv.toml']
  const uvIndexes = [...new Sources(dir).indexUses, ...uvVariableIndexes(env), ...uvFiles.flatMap(uvIndexesIn)]
  const configured = [...(await requirementsIndexes(dir)), ...uvIndexes, ...pipIndexes].filter(
    ({ url }) => !isPypi(url) && !isVendor(url)
  )
  const defaults = configured.filter(({ role }) => role === 'default')
  const last = defaults.length > 0 || hasNoIndex ? defaults : [PYPI]
  const all = [...configured.filter(({ role }) => role !== 'default'), ...last]
  return all.filter(({ url }, at) => all.findIndex((each) => indexId(each.url) === indexId(url)) === at)
}

/** The environment was probably installed from the project's requirements files, so their indexes count too. */
async function requirementsIndexes(dir: string): Promise<IndexUse[]> {
  const text = globSync(['requirements*.txt', 'requirements/*.txt'], { cwd: dir })
    .flatMap((name) => peekText(join(dir, name)).match(/^\s*(-[if]|--(extra-)?index-url|--find-links).*/gm) ?? [])
    .join('\n')
  const { indexUses = [] } = await readPipLines(text, dir, MAIN_DEPENDENCIES_ONLY)
  return indexUses
}

function uvVariableIndexes(env: NodeJS.ProcessEnv): IndexUse[] {
  return Object.entries(UV_VARIABLES).flatMap(([variable, role]) =>
    (env[variable]?.match(role === 'links' ? /[^,]+/g : /\S+/g) ?? []).map((entry) => {
      const [, name = '', url = entry] = /^([\w-]+)=(.*)/.exec(entry) ?? []
      return { url, name, role }
    })
  )
}

/** A later file overrides an earlier one. */
function pipFiles(config: string, prefix: string, env: NodeJS.ProcessEnv): string[] {
  const explicitFile = env['PIP_CONFIG_FILE']
  if (explicitFile === '/dev/null') return []
  const systemDirs = [...(env['XDG_CONFIG_DIRS'] ?? '/etc/xdg').split(':').map((dir) => join(dir, 'pip')), '/etc']
  const home = homeFolder(env)
  const userDirs = [join(home, '.pip'), join(config, 'pip'), join(home, 'Library/Application Support/pip')]
  const folders = [...systemDirs, '/Library/Application Support/pip', ...userDirs, prefix]
  return [...folders.map((folder) => join(folder, 'pip.conf')), ...(explicitFile === undefined ? [] : [explicitFile])]
}

/**
 * Returns a function that reads a setting as a list of values. Avoids running pip, which is code from the environment.
 */
function pipSettings(files: readonly string[], env: NodeJS.ProcessEnv): (key: string) => string[] {
  const texts = files.map((file) => peekText(file).replaceAll(/^\s*[#;].*/gm, ''))
  const sections = ['global', 'install'].flatMap((name) =>
    texts.flatMap((text) => text.split(/^\[/m).filter((section) => section.startsWith(`${name}]`)))
  )
  return (key) => {
    // A value can continue on indented lines.
    const setting = new RegExp(`^${key.replaceAll('-', '[-_]')}\\s*[=:](.*(?:\\s*\\n[ \\t].*)*)`, 'im')
    const fromFiles = sections.flatMap((section) => setting.exec(section)?.[1] ?? []).at(-1)
    const value = env[`PIP_${key.replaceAll('-', '_').toUpperCase()}`] || fromFiles
    return value?.match(/\S+/g) ?? []
  }
}
