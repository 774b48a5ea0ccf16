/** Installs another version of the npm package in the place of this one. */
import { accessSync, constants, existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { asRoot } from '../../../core/installation.ts'
import { quietly, step } from '../../setup/progress.mjs'
import { internalError, UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'

/**
 * @param root the folder of the installed package
 * @param file the new package file, as `npm pack` makes it
 */
export async function updatePackage(root: string, file: string | undefined): Promise<void> {
  if (file === undefined)
    throw new UsageError(
      'this Swarm was installed from a package file, so the update needs the new package file',
      'swarm update swarm-VERSION.tgz   (`npm pack` in a clone creates the file: docs/start/install.md)'
    )
  if (!existsSync(file))
    throw new UsageError(
      `there is no file ${file}`,
      'specify the file that `npm pack` created, such as swarm-0.2.0.tgz'
    )
  const packages = dirname(root)
  const project = dirname(packages)
  const path = shellWord(resolve(file))
  if (basename(project) !== 'lib')
    throw internalError(
      'ERR_UPDATE_SOURCE',
      `this Swarm belongs to the project ${project}`,
      `cd ${shellWord(project)} && npm install ${path}`
    )
  try {
    accessSync(packages, constants.W_OK)
  } catch {
    throw internalError('ERR_UPDATE_DENIED', `${packages} cannot be written by this user`, asRoot(`update ${path}`))
  }
  const args = ['install', '--global', '--prefix', dirname(project), '--no-audit', '--no-fund', resolve(file)]
  await step(`npm install ${basename(file)}`, () => quietly('npm', args))
  if (!existsSync(join(root, 'package.json')))
    throw new UsageError(`${file} is not a Swarm package`, 'install it again')
}
