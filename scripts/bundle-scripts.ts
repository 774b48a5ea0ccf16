/**
 * Turns the chunks of a node's bundle from ES modules into scripts, for `node/core/code/chunks.ts`. V8 can take the
 * code cache of a script after it has run. And in a module, it searches all 2,800 imports and exports one by one for
 * the names in each function that it compiles. esbuild splits only ES modules, so this is a step of its own.
 */
import { createHash } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { build, type OutputFile, transform } from 'esbuild'

const MAIN_CHUNK = 'main.js'

/**
 * Writes the chunks, and an ES module `entry.js` that loads them and exports `runCommand`.
 * @param folder the directory that contains `node/`
 */
export async function writeAsScripts(modules: readonly OutputFile[], folder: string, outDir: string): Promise<void> {
  const hash = createHash('sha256')
  await mkdir(outDir, { recursive: true })
  for (const { path, text } of modules) {
    const { code } = await transform(text, {
      format: 'cjs',
      supported: { 'dynamic-import': false },
      define: { 'import.meta': '__meta' },
      // The parentheses make V8 compile the function at once, instead of parsing it twice.
      banner: '(function(require,module,__meta){"use strict";',
      footer: '})',
      minifyWhitespace: true,
      logLevel: 'error'
    })
    const name = basename(path) === 'entry.js' ? MAIN_CHUNK : basename(path)
    hash.update(`${name}\0${code}\0`)
    await writeFile(join(outDir, name), code)
  }
  const contents = `import { loadBundle } from './node/core/code/chunks'
    export const { runCommand } = loadBundle(import.meta.dirname, '${MAIN_CHUNK}', '${hash.digest('hex').slice(0, 32)}')`
  await build({
    stdin: { contents, resolveDir: folder },
    outfile: join(outDir, 'entry.js'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    tsconfigRaw: {},
    minifyWhitespace: true,
    logLevel: 'error'
  })
}
