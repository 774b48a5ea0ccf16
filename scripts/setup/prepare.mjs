/**
 * npm's script `prepare`. It builds `dist/` when npm packs this repository, for `npm pack` or an installation from git.
 * npm also runs it after `npm ci` in a clone, which needs no build. The variable below is set only for packing. Plain
 * JavaScript for Node 20.
 */
import { existsSync } from 'node:fs'
import { say, USE_WSL } from '../../node/app/setup/progress.mjs'

if (process.platform === 'win32') say(USE_WSL)

if (process.env['npm_package_resolved'] !== undefined) {
  // For a global installation from git, npm 11 and older install a link to a temporary folder, which they then remove.
  if (!existsSync(new URL('../../node_modules', import.meta.url)))
    throw new Error(
      'this npm cannot install a package from git globally; make its file first: npm install --global "$(npm pack --silent GIT-ADDRESS)"'
    )
  await import('../build.ts')
}
