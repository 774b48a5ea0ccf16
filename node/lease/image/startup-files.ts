/**
 * Makes the Pythons of an image load Swarm's hooks even if a script replaces `PYTHONPATH`. Without the hooks, accelerate
 * and DeepSpeed would train separately on each member.
 */
import { readdir } from 'node:fs/promises'
import { SandboxPaths } from '../sandbox/spec.ts'
import { statIn } from './layer-files.ts'

/** `_swarm_files/image.py` keeps this file out of results. */
const FILE_NAME = 'zz-swarm.pth'
const SWARM = JSON.stringify(SandboxPaths.swarm)
const TEXT = `import os, sys; sys.hexversion >= 0x03070000 and "SWARM_NODE_RANK" in os.environ and os.path.isdir(${SWARM}) and (${SWARM} in sys.path or sys.path.append(${SWARM}), __import__("_swarm_hooks"))\n`

const SITE_PACKAGES = /\/lib(64)?\/python3[^/]*\/(site|dist)-packages$/
/** Large trees without an environment. */
const SKIPPED = /^\/(usr\/share|var\/lib|work)$|\/(include|pkgs|node_modules|\.git)$|\/lib(64)?\/(?!python3[^/]*$)/
/** An image may hold a dataset. The search is breadth-first, so it leaves out the deepest directories. */
const MAX_DIRECTORIES_PER_LAYER = 5000

/**
 * The files to add to the image, by path.
 * @param layers the layers' host directories, topmost first
 */
export async function startupFiles(layers: readonly string[]): Promise<Record<string, string>> {
  const found = new Set((await Promise.all(layers.map(sitePackagesIn))).flat())
  // A higher layer may have deleted the directory, or replaced it with a link.
  const present = [...found].filter((path) => statIn(layers, path)?.isDirectory() === true)
  return Object.fromEntries(present.map((path) => [`${path}/${FILE_NAME}`, TEXT]))
}

/** Follows no symlink, since it could lead to the host's files. */
async function sitePackagesIn(layer: string): Promise<string[]> {
  const found: string[] = []
  const queue = ['']
  for (const parent of queue)
    for (const entry of await readdir(layer + parent, { withFileTypes: true }).catch(() => [])) {
      if (!entry.isDirectory()) continue
      const path = `${parent}/${entry.name}`
      if (SITE_PACKAGES.test(path)) found.push(path)
      else if (!SKIPPED.test(path) && queue.length < MAX_DIRECTORIES_PER_LAYER) queue.push(path)
    }
  return found
}
