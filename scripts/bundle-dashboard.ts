/**
 * Bundles the dashboard's browser files from `node/app/browser/`.
 * Usage: node scripts/bundle-dashboard.ts FOLDER TO, where FOLDER is a clone or a copy of its files.
 */
import { copyFile, mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { ROOT } from './root.ts'

const CLIENT = join('node', 'app', 'browser')

export async function bundleDashboard(folder: string, outDir = join(folder, 'bundle', 'page')): Promise<void> {
  const client = resolve(folder, CLIENT)
  await mkdir(outDir, { recursive: true })
  await build({
    entryPoints: { page: join(client, 'main.tsx'), style: join(client, 'style.css') },
    outdir: outDir,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    tsconfigRaw: {},
    jsx: 'automatic',
    jsxImportSource: 'preact',
    alias: { 'node:util': join(client, 'parts', 'strip-ansi.ts') },
    // Resolve packages from this clone, because a copy of the code has no dev dependencies.
    nodePaths: [join(ROOT, 'node_modules')],
    legalComments: 'none',
    logLevel: 'error'
  })
  for (const name of ['index.html', 'icon.svg']) await copyFile(join(client, name), join(outDir, name))
}

const [folder, to] = process.argv.slice(2)
if (import.meta.main && folder !== undefined) await bundleDashboard(folder, to)
