/** Checks whether this machine can run jobs in container images, and jobs that need apt packages (`--apt`). */
import { ANY_IMAGE, NO_IMAGE } from '../../../protocol/fit/image.ts'
import { meetsMinVersion } from '../../../protocol/fit/nvidia.ts'
import { asRoot } from '../../core/installation.ts'
import { RELEASE } from '../../files/debian/release.ts'
import { nearestFolder } from './basics.ts'
import { defineCheck, pass, warn } from './check.ts'
import { weakerSandbox } from './sandboxes.ts'
import { cliFilePath } from '../../core/config/root-settings.ts'

export const images = defineCheck('images', 'container images', 'provider', async ({ config }) => {
  const { images: allowed, imageMib, dataDir } = config
  if (allowed.includes(NO_IMAGE)) return pass('none; jobs with an image are refused, as configured (--images off)')
  const weakSandboxCapabilities = (await weakerSandbox(config))?.capabilities
  if (weakSandboxCapabilities === undefined && (process.platform !== 'linux' || process.getuid?.() !== 0))
    return warn('not checked: images need Linux, and root or user namespaces', asRoot('doctor'))
  if (weakSandboxCapabilities?.imagesMissing !== undefined)
    return warn(`jobs with an image are refused: ${weakSandboxCapabilities.imagesMissing}`, '')
  const { mountProblem } = await import('../../machine/privileged/mounts/attach.ts')
  const mountFailure = weakSandboxCapabilities
    ? undefined
    : await mountProblem('image', await nearestFolder(cliFilePath(dataDir))).catch(({ message }: Error) => message)
  if (mountFailure !== undefined) {
    const fix = mountFailure.includes('apt-get') ? mountFailure.split(': ')[1] : undefined
    return warn(
      `jobs with an image are refused: ${mountFailure}`,
      fix ?? 'keep the data directory on ext4, xfs or btrfs, with Linux 5.19 or newer'
    )
  }
  const sourcesText = allowed.includes(ANY_IMAGE)
    ? 'from well-known registries and data hosts'
    : `from ${allowed.join(', ')}`
  const { libcForPackages } = await import('../../machine/privileged/capabilities.ts')
  const libc = weakSandboxCapabilities
    ? weakSandboxCapabilities.libc
    : await libcForPackages(await nearestFolder(cliFilePath(dataDir))).catch(() => undefined)
  const aptText = meetsMinVersion(libc, RELEASE.libc)
    ? `${RELEASE.title} packages can be installed`
    : `jobs with --apt are refused because this OS is older than ${RELEASE.title} or a different distribution`
  return pass(`images ${sourcesText} can run here and use up to ${Math.round(imageMib / 1024)} GiB; ${aptText}`)
})
