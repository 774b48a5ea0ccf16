/** For tests that start a fixture many times: from source, it loads hundreds of modules at each start. */
import { mkdir, readFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { replaceFile } from '../../core/disk/replace-file.ts'

/** A fixed path keeps Node's compile cache valid from run to run. */
const BUNDLES = join(import.meta.dirname, '../../../node_modules/.cache/fixtures')

/** Modules find their Python programs beside their source. */
const KEEP_SOURCE_PATHS: Plugin = {
  name: 'source paths',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      loader: 'ts',
      contents: (await readFile(path, 'utf8'))
        .replaceAll('import.meta.url', () => JSON.stringify(pathToFileURL(path).href))
        .replaceAll('import.meta.dirname', () => JSON.stringify(dirname(path)))
    }))
  }
}

/** Bundles a program into one file, and returns its path. */
export async function bundleFixture(entry: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node24',
    write: false,
    external: ['udx-native'],
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    plugins: [KEEP_SOURCE_PATHS]
  })
  const file = join(BUNDLES, `${basename(entry, '.ts')}.mjs`)
  await mkdir(BUNDLES, { recursive: true })
  await replaceFile(file, outputFiles[0]?.text ?? '')
  return file
}
