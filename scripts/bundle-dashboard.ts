/**
 * Makes the files of the node's page, which a browser loads, of `node/app/browser/`.
 * Usage: node scripts/bundle-dashboard.ts FOLDER TO, with a clone or a copy of its files
 */
import { copyFile, mkdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { ROOT } from './root.ts'

const CLIENT = join('node', 'app', 'browser')

export async function bundleDashboard(folder: string, to = join(folder, 'bundle', 'page')): Promise<void> {
  const client = resolve(folder, CLIENT)
  await mkdir(to, { recursive: true })
  await build({
    entryPoints: { page: join(client, 'main.tsx'), style: join(client, 'style.css') },
    outdir: to,
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    alias: { 'node:util': join(client, 'parts', 'strip-ansi.ts') },
    // Copies of the code have no packages of development.
    nodePaths: [join(ROOT, 'node_modules')],
    legalComments: 'none',
    logLevel: 'error'
  })
  for (const name of ['index.html', 'icon.svg']) await copyFile(join(client, name), join(to, name))
}

const [folder, to] = process.argv.slice(2)
if (import.meta.main && folder !== undefined) await bundleDashboard(folder, to)
