/**
 * Bundles the code that a running node loads into a few files. Loaded as 2,000 separate modules, it takes 20 to 30 MiB
 * more memory in an idle node. Also bundles the dashboard. Usage: node scripts/bundle.ts FOLDER ENTRY
 */
import { readFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { build, type BuildOptions, type Metafile, type Plugin } from 'esbuild'
import { readManifest } from '../node/core/code/manifest.ts'
import { withBundleCache } from './bundle-cache.ts'
import { writeAsScripts } from './bundle-scripts.ts'
import { mergeStartupChunks } from './bundle-start.ts'
import { bundleDashboard } from './bundle-dashboard.ts'
import { ROOT } from './root.ts'

/** Packages with native addons, which they load relative to their own files. */
const NATIVE_PACKAGES = ['classic-level', 'udx-native']
/** Dynamically imported CommonJS packages. Node detects their named exports, but esbuild exposes only `default`. */
const LAZY_COMMON_JS = ['pino']
/** Defines `__join` for `preserveImportMeta`. */
const JOIN_BANNER = "import{join as __join}from'node:path';"
/** The banner of a chunk that stays an ES module. It also defines `require` for CommonJS packages. */
const BANNER = `${JOIN_BANNER}import{createRequire as __createRequire}from'node:module';const require=__createRequire(import.meta.url);`

/** Dynamically imported modules that every node loads at startup. */
const NODE_STARTUP_MODULES = [
  'node/app/cli/start/command',
  'node/app/cli/start/start',
  'node/app/http/server',
  'node/jobs/create',
  'node/core/config/options',
  'node/network/p2p/outside'
]
/** Dynamically imported modules that the most common interactive commands load. */
const CLI_STARTUP_MODULES = [
  'node/app/cli/program',
  'node/app/cli/run-file',
  'node/app/cli/run/run',
  'node/app/command/no-links',
  'node/app/cli/own-node/status'
]
/** The two commands that never run from the CLI bundle (see cli/main.ts). They would double its size. */
const UNBUNDLED_COMMANDS = /node\/app\/(?:cli\/start\/start|mcp\/mcp)\.[jt]s$/

/**
 * Writes `entry.js` and its lazily loaded chunks. They keep working when copied elsewhere together with `folder`.
 * @param folder the directory that contains `node/` and `protocol/`: a clone, a copy of it, or a package's `dist`
 * @param entry the entry module, relative to `folder`
 */
export async function bundle(folder: string, entry: string, outDir = join(folder, 'bundle')): Promise<Metafile> {
  const options = commonOptions(folder, outDir)
  const parts = await split(join(folder, entry), options)
  const inMemory = { ...options, banner: { js: JOIN_BANNER }, write: false }
  await writeAsScripts(await mergeStartupChunks(parts, NODE_STARTUP_MODULES, inMemory), folder, outDir)
  return parts.metafile
}

/** Like `bundle`, but for the CLI, whose chunks stay ES modules. */
export async function bundleCommands(folder: string, entry: string, outDir: string): Promise<Metafile> {
  const excludeCommands: Plugin = {
    name: 'unbundled commands',
    setup({ onResolve }) {
      onResolve({ filter: /\/(?:start|mcp)\.[jt]s$/ }, ({ path, resolveDir }) => {
        const file = join(resolveDir, path)
        return UNBUNDLED_COMMANDS.test(file) ? { path: relative(outDir, file), external: true } : undefined
      })
    }
  }
  const options = { ...commonOptions(folder, outDir), plugins: [excludeCommands, preserveImportMeta(folder, outDir)] }
  const parts = await split(join(folder, entry), options)
  await mergeStartupChunks(parts, CLI_STARTUP_MODULES, { ...options, banner: { js: BANNER } })
  return parts.metafile
}

async function split(entry: string, options: BuildOptions) {
  return await build({ ...options, entryPoints: { entry }, splitting: true, write: false, metafile: true })
}

/**
 * Writes `monitor.js`, the privileged helper of a confined node. Run from source, it would also keep Node's TypeScript
 * parser in memory.
 */
export async function bundleMonitor(folder: string): Promise<void> {
  await build({
    ...commonOptions(folder, join(folder, 'bundle')),
    entryPoints: { monitor: join(folder, 'node/machine/privileged/monitor/main') },
    banner: { js: BANNER }
  })
}

/**
 * Swaps `grants/send` for `grants/through-cli`. The former imports APIs that Node 20 lacks, so the client would fail to
 * load there.
 */
const GRANTS_THROUGH_CLI: Plugin = {
  name: 'grants through the CLI',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/grants\/send\.[jt]s$/ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path.replace('send', 'through-cli'))
    }))
  }
}

/** Writes `client.js`, which programs import as `swarm/client`. They may run on an older Node than Swarm itself. */
export async function bundleClient(folder: string, entry: string, outDir = join(folder, 'bundle')): Promise<void> {
  const withResolvers =
    'const __withResolvers=()=>{const all={};all.promise=new Promise((...both)=>{[all.resolve,all.reject]=both});return all};'
  await build({
    ...commonOptions(folder, outDir),
    entryPoints: { client: join(folder, entry) },
    target: 'node20',
    plugins: [GRANTS_THROUGH_CLI, preserveImportMeta(folder, outDir)],
    banner: { js: `${BANNER}${withResolvers}` },
    define: { 'Promise.withResolvers': '__withResolvers' },
    // Node prints the source line of an uncaught error, so keep lines short.
    minifyWhitespace: false
  })
}

function commonOptions(folder: string, outDir: string): BuildOptions {
  return {
    absWorkingDir: folder,
    outdir: outDir,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node24',
    // esbuild would look for a tsconfig.json in the folders above a copy, which differ from home to home.
    tsconfigRaw: {},
    // Identifiers are not minified, to keep stack traces readable.
    minifyWhitespace: true,
    minifySyntax: true,
    legalComments: 'none',
    logLevel: 'error',
    external: [...NATIVE_PACKAGES, ...LAZY_COMMON_JS],
    plugins: [preserveImportMeta(folder, outDir)]
  }
}

/**
 * Rewrites `import.meta` paths to each module's original location. Modules use them to find adjacent scripts and files,
 * and in a bundle they would otherwise point to the bundle.
 */
function preserveImportMeta(folder: string, outDir: string): Plugin {
  return {
    name: 'own places',
    setup({ onLoad }) {
      onLoad({ filter: /\.[jt]s$/ }, async ({ path }) => {
        if (/^(?:\.\.|node_modules)[\\/]/.test(relative(folder, path))) return undefined
        const sourcePath = relative(outDir, path)
        const replacements = {
          url: `new URL(${JSON.stringify(sourcePath)},import.meta.url).href`,
          filename: `__join(import.meta.dirname,${JSON.stringify(sourcePath)})`,
          dirname: `__join(import.meta.dirname,${JSON.stringify(dirname(sourcePath))})`
        }
        const contents = (await readFile(path, 'utf8')).replaceAll(
          /\bimport\.meta\.(url|filename|dirname)\b/g,
          (_, name: keyof typeof replacements) => replacements[name]
        )
        return { contents, loader: path.endsWith('.ts') ? 'ts' : 'js' }
      })
    }
  }
}

const [folder, entry] = process.argv.slice(2)
if (import.meta.main && folder !== undefined && entry !== undefined) {
  const buildAll = async (): Promise<void> => {
    await bundle(folder, entry)
    await bundleDashboard(folder)
    await bundleMonitor(folder)
  }
  // A container image's folder is not a node's copy.
  await (readManifest(folder) === undefined ? buildAll() : withBundleCache(ROOT, folder, buildAll))
}
