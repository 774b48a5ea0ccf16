/** Checks whether this machine can run jobs in container images, and add packages to its own system. */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { reaches } from '../../../protocol/fit/nvidia.ts'
import { asRoot } from '../../core/installation.ts'
import { RELEASE } from '../../files/debian/release.ts'
import { nearestFolder } from './basics.ts'
import { checkOf, fine, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'
import { commandsPath } from '../../core/config/root-settings.ts'

export const images = checkOf('images', 'container images', 'provider', async ({ config }) => {
  const { images: allowed, imageMib, dataDir } = config
  if (allowed.includes(NO_IMAGE)) return fine('none; jobs with an image are refused, as configured (--images off)')
  const weaker = (await weakerSandbox(config))?.capabilities
  if (weaker === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn('not checked: images need Linux, and root or user namespaces', asRoot('doctor'))
  if (weaker?.imagesMissing !== undefined) return warn(`jobs with an image are refused: ${weaker.imagesMissing}`, '')
  const { mountProblem } = await import('../../machine/privileged/mounts/attach.ts')
  const why = weaker
    ? undefined
    : await mountProblem('image', await nearestFolder(commandsPath(dataDir))).catch(({ message }: Error) => message)
  if (why !== undefined) {
    const fix = why.includes('apt-get') ? why.split(': ')[1] : undefined
    return warn(
      `jobs with an image are refused: ${why}`,
      fix ?? 'keep the data directory on ext4, xfs or btrfs, with Linux 5.19 or newer'
    )
  }
  const from = allowed.includes(ANY_IMAGE) ? 'from well-known registries and data hosts' : `from ${allowed.join(', ')}`
  const { libcForPackages } = await import('../../machine/privileged/capabilities.ts')
  const libc = weaker
    ? weaker.libc
    : await libcForPackages(await nearestFolder(commandsPath(dataDir))).catch(() => undefined)
  const packages = reaches(libc, RELEASE.libc)
    ? `${RELEASE.title} packages can be installed`
    : `jobs with --apt are refused because this OS is older than ${RELEASE.title} or a different distribution`
  return fine(`images ${from} can run here and use up to ${Math.round(imageMib / 1024)} GiB; ${packages}`)
})
