/**
 * Merges all chunks that a program loads at startup into one file. esbuild emits a chunk for each set of shared
 * modules: 400 in all, half of which load at startup. Resolving and reading them took a tenth of the startup time.
 */
import { basename } from 'node:path'
import { build, type BuildOptions, type BuildResult, type OutputFile, type Plugin } from 'esbuild'

/**
 * Two generated modules. `PRELOAD_MODULE` statically imports the startup modules and registers them in
 * `REGISTRY_MODULE`, where other chunks look them up instead of importing them dynamically.
 */
const PRELOAD_MODULE = 'all-at-start.js'
const REGISTRY_MODULE = 'found-at-start.js'

/**
 * Rebundles esbuild's split output with the startup chunks merged.
 * @param parts the in-memory result of building `entry.js` with code splitting
 * @param startupModules dynamically imported modules that are needed at startup, without their extension
 * @param options the esbuild options for the final bundle
 * @returns its files, if the options have `write: false`
 */
export async function mergeStartupChunks(
  { outputFiles, metafile }: BuildResult<{ write: false; metafile: true }>,
  startupModules: readonly string[],
  options: BuildOptions
): Promise<OutputFile[]> {
  const outputs = new Map(Object.entries(metafile.outputs).map(([path, output]) => [basename(path), output]))
  const isStartupModule = ({ entryPoint = '' }): boolean => startupModules.includes(entryPoint.replace(/\.[jt]s$/, ''))
  const lazyStartupChunks = [...outputs].filter(([, output]) => isStartupModule(output)).map(([name]) => name)
  const startupChunks = new Set<string>()
  const addWithImports = (name: string): void => {
    if (startupChunks.has(name)) return
    startupChunks.add(name)
    for (const { path, kind } of outputs.get(name)?.imports ?? [])
      if (kind === 'import-statement' && outputs.has(basename(path))) addWithImports(basename(path))
  }
  for (const name of ['entry.js', ...lazyStartupChunks]) addWithImports(name)

  const registered = [...startupChunks].filter(
    (name) => name !== 'entry.js' && outputs.get(name)?.entryPoint !== undefined
  )
  const texts = new Map(outputFiles.map(({ path, text }) => [basename(path), text]))
  texts.set(REGISTRY_MODULE, 'export const found={}')
  texts.set(
    PRELOAD_MODULE,
    [
      importStatement('{found}from', REGISTRY_MODULE),
      ...registered.map((name, at) => importStatement(`*as m${at} from`, name)),
      `Object.assign(found,{${registered.map((name, at) => `"${name}":m${at}`).join()}})`
    ].join(';')
  )
  const textOf = (name: string): string => {
    const text = texts.get(name) ?? ''
    const rewritten = text.replaceAll(/\bimport\("\.\/([^"]+)"\)/g, (match, target: string) =>
      registered.includes(target) ? `Promise.resolve(__found["${target}"])` : match
    )
    const prelude = rewritten === text ? '' : `${importStatement('{found as __found}from', REGISTRY_MODULE)};`
    // Every entry point imports all startup modules, so esbuild has no reason to split them.
    const isEntry = name === 'entry.js' || (outputs.get(name)?.entryPoint !== undefined && !startupChunks.has(name))
    return `${prelude}${rewritten}${isEntry ? `;${importStatement('', PRELOAD_MODULE)}` : ''}`
  }
  const readParts: Plugin = {
    name: 'parts',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /./ }, ({ path }) =>
        texts.has(basename(path)) ? { path: basename(path), namespace: 'part' } : { path, external: true }
      )
      onLoad({ filter: /./, namespace: 'part' }, ({ path }) => ({ contents: textOf(path), loader: 'js' }))
    }
  }
  const merged = await build({ ...options, entryPoints: ['./entry.js'], splitting: true, plugins: [readParts] })
  return merged.outputFiles ?? []
}

function importStatement(clause: string, name: string): string {
  return `import${clause}${JSON.stringify(`./${name}`)}`
}
