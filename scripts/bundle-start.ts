/**
 * Puts all that a program loads at its start into one file. esbuild makes a file for each set of modules that parts of the program
 * share: 400, of which a start loads half. To find and read them took a tenth of its time.
 */
import { basename } from 'node:path'
import { build, type BuildOptions, type BuildResult, type Plugin } from 'esbuild'

/** Made here: imports these modules, and puts them where others find them instead of importing them late. */
const ALL = 'all-at-start.js'
const FOUND = 'found-at-start.js'

/**
 * @param parts what esbuild has made of `entry.js`, split and not written
 * @param atStart modules that are imported late but belong to the start, without their extension
 * @param options for what is made of the parts
 */
export async function joinStart(
  { outputFiles, metafile }: BuildResult<{ write: false; metafile: true }>,
  atStart: readonly string[],
  options: BuildOptions
): Promise<void> {
  const outputs = new Map(Object.entries(metafile.outputs).map(([path, output]) => [basename(path), output]))
  const isAtStart = ({ entryPoint = '' }): boolean => atStart.includes(entryPoint.replace(/\.[jt]s$/, ''))
  const late = [...outputs].filter(([, output]) => isAtStart(output)).map(([name]) => name)
  const joined = new Set<string>()
  const join = (name: string): void => {
    if (joined.has(name)) return
    joined.add(name)
    for (const { path, kind } of outputs.get(name)?.imports ?? [])
      if (kind === 'import-statement' && outputs.has(basename(path))) join(basename(path))
  }
  for (const name of ['entry.js', ...late]) join(name)

  const found = [...joined].filter((name) => name !== 'entry.js' && outputs.get(name)?.entryPoint !== undefined)
  const texts = new Map(outputFiles.map(({ path, text }) => [basename(path), text]))
  texts.set(FOUND, 'export const found={}')
  texts.set(
    ALL,
    [
      load('{found}from', FOUND),
      ...found.map((name, at) => load(`*as m${at} from`, name)),
      `Object.assign(found,{${found.map((name, at) => `"${name}":m${at}`).join()}})`
    ].join(';')
  )
  const textOf = (name: string): string => {
    const text = texts.get(name) ?? ''
    const changed = text.replaceAll(/\bimport\("\.\/([^"]+)"\)/g, (whole, target: string) =>
      found.includes(target) ? `Promise.resolve(__found["${target}"])` : whole
    )
    const before = changed === text ? '' : `${load('{found as __found}from', FOUND)};`
    // Whatever is loaded later shares all of the start. So esbuild has no reason to split it.
    const isEntry = name === 'entry.js' || (outputs.get(name)?.entryPoint !== undefined && !joined.has(name))
    return `${before}${changed}${isEntry ? `;${load('', ALL)}` : ''}`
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
  await build({ ...options, entryPoints: ['./entry.js'], splitting: true, plugins: [readParts] })
}

function load(what: string, name: string): string {
  return `import${what}${JSON.stringify(`./${name}`)}`
}
