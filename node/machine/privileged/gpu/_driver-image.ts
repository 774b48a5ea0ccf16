/** For tests: runs a script in a small image with GPUs. A `GpuHost` calls it, so that the sandbox has that host's driver. */
import { copyPrograms, Sandboxes } from '../_sandboxes.ts'
import { DRIVER_FOLDER } from '../image.ts'
import type { GpuDevice } from '../verbs.ts'

/** @param programs of this host, which the image has besides a shell */
export async function outputInImage(gpus: GpuDevice[], programs: string[], script: string): Promise<string> {
  const sandboxes = new Sandboxes('d')
  try {
    const store = sandboxes.newFolder()
    copyPrograms(`${store}/system`, '/bin/sh', ...programs)
    const { name } = await sandboxes.create({ gpus })
    await sandboxes.privileged.attachImage(name, { store, layers: ['system'], files: {} })
    const env = { PATH: '/usr/bin:/bin', LD_LIBRARY_PATH: DRIVER_FOLDER }
    return (await sandboxes.sh(name, script, { inImage: true, cwd: '/', env })).output
  } finally {
    await sandboxes.close()
  }
}
