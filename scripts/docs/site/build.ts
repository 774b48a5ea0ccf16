/** `npm run docs`: builds the manual as a static site with Material for MkDocs. A broken link fails the build. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { execa } from 'execa'
import { pythonWith } from '../../python-tools.ts'
import { ROOT } from '../../root.ts'
import { navigationOf, siteFiles } from './sources.ts'

/** @param out the output directory, which is emptied first */
export async function buildSite(out: string): Promise<void> {
  const python = await pythonWith(join(import.meta.dirname, 'mkdocs.txt'))
  const dir = mkdtempSync(join(tmpdir(), 'swarm-site-'))
  try {
    for (const [path, content] of siteFiles(ROOT)) {
      mkdirSync(dirname(join(dir, 'docs', path)), { recursive: true })
      writeFileSync(join(dir, 'docs', path), content)
    }
    const home = { Home: [{ Swarm: 'README.md' }, { 'All pages': 'docs/README.md' }] }
    const nav = [home, ...navigationOf(readFileSync(join(ROOT, 'docs', 'README.md'), 'utf8'))]
    writeFileSync(join(dir, 'mkdocs.yml'), JSON.stringify({ INHERIT: join(import.meta.dirname, 'mkdocs.yml'), nav }))
    await execa(python, ['-m', 'mkdocs', 'build', '--strict', '--site-dir', out], { cwd: dir, timeout: 300_000 })
  } finally {
    rmSync(dir, { recursive: true })
  }
}

if (import.meta.main) {
  console.error('building out/site; the first run installs MkDocs')
  await buildSite(join(ROOT, 'out', 'site'))
  console.log('serve it with: python3 -m http.server --bind 127.0.0.1 --directory out/site')
}
