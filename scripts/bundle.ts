/**
 * Puts the code that a running node loads into a few files. As 2,000 modules it takes 20 to 30 MiB more of an idle node.
 * Also makes the page that the node serves. Usage: node scripts/bundle.ts FOLDER ENTRY
 */
import { readFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { build, type BuildOptions, type Metafile, type Plugin } from 'esbuild'
import { joinStart } from './bundle-start.ts'
import { bundleDashboard } from './bundle-dashboard.ts'

/** Packages with compiled parts, which they look for beside their own files. */
const WITH_BINARIES = ['classic-level', 'udx-native']
/** CommonJS packages that are imported late. Node finds the names that they export, and esbuild only `default`. */
const LATE_COMMON_JS = ['pino']
/** What parts of the bundle find under these names: `require` for CommonJS packages, and `join` for `ownPlaces`. */
const BEGINNING = [
  "import{createRequire as __createRequire}from'node:module'",
  "import{join as __join}from'node:path'",
  'const require=__createRequire(import.meta.url);'
].join(';')

/** Modules that are imported late, but by every node. */
const NODE_START = [
  'node/app/cli/start/command',
  'node/app/cli/start/start',
  'node/app/http/server',
  'node/jobs/create',
  'node/core/config/options',
  'node/network/p2p/outside'
]
/** Modules that are imported late, but by the commands that people wait for most often. */
const COMMAND_START = [
  'node/app/cli/program',
  'node/app/cli/run-file',
  'node/app/cli/run/run',
  'node/app/command/no-links',
  'node/app/cli/own-node/status'
]
/** The modules of the two commands that never run from the commands' bundle (cli/main.ts). They would double its size. */
const UNBUNDLED_COMMANDS = /node\/app\/(?:cli\/start\/start|mcp\/mcp)\.[jt]s$/

/**
 * Writes `entry.js` and the files that it loads later. They work wherever they are copied to together with the folder.
 * @param folder the one with `node/` and `protocol/`: a clone, a copy of it, or `dist` of a package
 * @param entry a module below it
 */
export async function bundle(folder: string, entry: string, to = join(folder, 'bundle')): Promise<Metafile> {
  return await bundleInParts(join(folder, entry), NODE_START, common(folder, to))
}

/** Like `bundle`, for the commands. */
export async function bundleCommands(folder: string, entry: string, to: string): Promise<Metafile> {
  const leaveOut: Plugin = {
    name: 'unbundled commands',
    setup({ onResolve }) {
      onResolve({ filter: /\/(?:start|mcp)\.[jt]s$/ }, ({ path, resolveDir }) => {
        const file = join(resolveDir, path)
        return UNBUNDLED_COMMANDS.test(file) ? { path: relative(to, file), external: true } : undefined
      })
    }
  }
  const options = { ...common(folder, to), plugins: [leaveOut, ownPlaces(folder, to)] }
  return await bundleInParts(join(folder, entry), COMMAND_START, options)
}

async function bundleInParts(entry: string, atStart: readonly string[], given: BuildOptions): Promise<Metafile> {
  const options: BuildOptions = { ...given, target: 'node24' }
  const parts = await build({ ...options, entryPoints: { entry }, splitting: true, write: false, metafile: true })
  await joinStart(parts, atStart, { ...options, banner: { js: BEGINNING } })
  return parts.metafile
}

/** Writes `monitor.js`. From its sources, a monitor would also hold Node's TypeScript parser in memory. */
export async function bundleMonitor(folder: string): Promise<void> {
  await build({
    ...common(folder, join(folder, 'bundle')),
    entryPoints: { monitor: join(folder, 'node/machine/privileged/monitor/main') },
    target: 'node24',
    banner: { js: BEGINNING }
  })
}

/** What finds a request's grants imports names that Node 20 lacks, so the client would not even load there. */
const GRANTS_THROUGH_CLI: Plugin = {
  name: 'grants through the CLI',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/grants\/send\.[jt]s$/ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path.replace('send', 'through-cli'))
    }))
  }
}

/** Writes `client.js`, which programs import as `swarm/client`. They may run on an older Node than Swarm itself. */
export async function bundleClient(folder: string, entry: string, to = join(folder, 'bundle')): Promise<void> {
  const withResolvers =
    'const __withResolvers=()=>{const all={};all.promise=new Promise((...both)=>{[all.resolve,all.reject]=both});return all};'
  await build({
    ...common(folder, to),
    entryPoints: { client: join(folder, entry) },
    target: 'node20',
    plugins: [GRANTS_THROUGH_CLI, ownPlaces(folder, to)],
    banner: { js: `${BEGINNING}${withResolvers}` },
    define: { 'Promise.withResolvers': '__withResolvers' },
    // Node shows the line of an error that nobody handles.
    minifyWhitespace: false
  })
}

function common(folder: string, to: string): BuildOptions {
  return {
    absWorkingDir: folder,
    outdir: to,
    bundle: true,
    platform: 'node',
    format: 'esm',
    // Names stay, for whoever reads a stack trace.
    minifyWhitespace: true,
    minifySyntax: true,
    legalComments: 'none',
    logLevel: 'error',
    external: [...WITH_BINARIES, ...LATE_COMMON_JS],
    plugins: [ownPlaces(folder, to)]
  }
}

/** Modules find programs and other files beside them through `import.meta`. In the bundle, that would be the bundle's place. */
function ownPlaces(folder: string, to: string): Plugin {
  return {
    name: 'own places',
    setup({ onLoad }) {
      onLoad({ filter: /\.[jt]s$/ }, async ({ path }) => {
        if (/^(?:\.\.|node_modules)[\\/]/.test(relative(folder, path))) return undefined
        const place = relative(to, path)
        const replacements = {
          url: `new URL(${JSON.stringify(place)},import.meta.url).href`,
          filename: `__join(import.meta.dirname,${JSON.stringify(place)})`,
          dirname: `__join(import.meta.dirname,${JSON.stringify(dirname(place))})`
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
  await bundle(folder, entry)
  await bundleDashboard(folder)
  await bundleMonitor(folder)
}
