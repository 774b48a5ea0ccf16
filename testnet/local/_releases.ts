/** The code of earlier releases, from the repository's history. It uses the packages of this version. */
import { spawnSync } from 'node:child_process'
import { chmod, cp, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, type Plugin } from 'esbuild'
import { execa } from 'execa'
import { cached } from '../../node/lease/environment/_downloads.ts'

const RELEASES = { '0.8.0': '8a892270f', '0.9.0': '91e840d97' }
export type Release = keyof typeof RELEASES
const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url))
export const missingCommits = Object.values(RELEASES).filter(
  (commit) => spawnSync('git', ['-C', REPOSITORY, 'cat-file', '-e', `${commit}^{commit}`]).status !== 0
)

/** These packages load native addons from their own folders, or have named exports that esbuild does not see. */
const UNBUNDLED_PACKAGES = ['classic-level', 'udx-native', 'pino']
/** Begins each chunk. It defines `require` for CommonJS packages, and `__meta` for `preserveImportMeta`. */
const BANNER = `
import __module from 'node:module'; import __path from 'node:path'; import __url from 'node:url'
const require = __module.createRequire(import.meta.url)
function __meta(source) {
  const filename = __path.join(import.meta.dirname, source)
  return { filename, dirname: __path.dirname(filename), url: __url.pathToFileURL(filename).href }
}`
/** Replaces `own-copy.ts`. These files never change, so a node need not copy and bundle them before it starts. */
const runInPlace = (entry: string): string => `
export const importFromCopy = () => import(${JSON.stringify(entry)})
export async function refreshCliBundle() {}
`

const MAIN = 'node/app/cli/main.ts'

/** Installs a release for one test, and returns its entry point. Each release is bundled only once for each user. */
export async function unpackRelease(
  t: { teardown: (remove: () => Promise<void>) => void },
  release: Release
): Promise<string> {
  // A bundle also depends on the installed packages, and on this file.
  const inputs = [join(REPOSITORY, 'package-lock.json'), import.meta.filename]
  const key = [RELEASES[release], ...(await Promise.all(inputs.map(async (file) => await readFile(file, 'utf8'))))]
  // esbuild names files by their real paths.
  const fill = async (folder: string) => await bundleRelease(release, await realpath(folder))
  const bundled = await cached(`swarm-${release}`, key, fill)
  // The cache serves several clones, and the users that run jobs may be unable to read it.
  const dir = await mkdtemp(join(tmpdir(), 'swarm-release-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  await cp(bundled, dir, { recursive: true })
  await chmod(dir, 0o755)
  await symlink(join(REPOSITORY, 'node_modules'), join(dir, 'node_modules'))
  return join(dir, MAIN)
}

/** Unpacks a release, and makes its entry point load a bundle. */
async function bundleRelease(release: Release, folder: string): Promise<void> {
  const parts = ['node', 'protocol', 'proto', 'scripts', 'package.json', ':!*.test.ts']
  const archive = ['-C', REPOSITORY, 'archive', RELEASES[release], ...parts]
  await execa('git', archive, { buffer: { stdout: false } }).pipe('tar', ['-x', '-C', folder])
  const main = join(folder, MAIN)
  const outdir = join(folder, 'bundle')
  await writeFile(join(dirname(main), 'own-copy.ts'), runInPlace('./entry.ts'))
  await build({
    entryPoints: [main],
    outdir,
    nodePaths: [join(REPOSITORY, 'node_modules')],
    bundle: true,
    splitting: true,
    platform: 'node',
    format: 'esm',
    target: 'node24',
    minifyWhitespace: true,
    logLevel: 'error',
    banner: { js: BANNER },
    external: UNBUNDLED_PACKAGES,
    plugins: [preserveImportMeta(folder, outdir)]
  })
  await writeFile(main, `import '${relative(dirname(main), join(outdir, 'main.js'))}'\n`)
}

/** Modules find the programs beside them through `import.meta`, which would otherwise point to the bundle. */
function preserveImportMeta(folder: string, outdir: string): Plugin {
  return {
    name: 'import.meta',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, async ({ path }) => {
        if (!path.startsWith(folder)) return undefined
        const meta = `__meta(${JSON.stringify(relative(outdir, path))})`
        const source = await readFile(path, 'utf8')
        return { contents: source.replaceAll(/\bimport\.meta(?=\.(?:url|filename|dirname)\b)/g, meta), loader: 'ts' }
      })
    }
  }
}
