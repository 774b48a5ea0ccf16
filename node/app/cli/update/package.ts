/** Replaces the installed npm package with another version. */
import { accessSync, constants, existsSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { list } from 'tar/list'
import { asRoot } from '../../../core/installation.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import { quietly, step } from '../../setup/progress.mjs'
import { internalError, UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import type { PreparedUpdate } from './prepared.ts'

const FILE_HINT = 'specify the file that `npm pack` created, such as swarm-VERSION.tgz'

/**
 * @param root the directory of the installed package
 * @param file the new package file, created by `npm pack`
 */
export async function preparePackage(root: string, file: string | undefined): Promise<PreparedUpdate> {
  if (file === undefined)
    throw new UsageError(
      'this Swarm was installed from a package file, so the update needs the new package file',
      'swarm update swarm-VERSION.tgz   (`npm pack` in a clone creates the file: docs/start/install.md)'
    )
  if (!existsSync(file)) throw new UsageError(`there is no file ${file}`, FILE_HINT)
  const nodeModulesDir = dirname(root)
  const project = dirname(nodeModulesDir)
  const quotedPath = shellWord(resolve(file))
  if (basename(project) !== 'lib')
    throw internalError(
      'ERR_UPDATE_SOURCE',
      `this Swarm belongs to the project ${project}`,
      `cd ${shellWord(project)} && npm install ${quotedPath}`
    )
  try {
    accessSync(nodeModulesDir, constants.W_OK)
  } catch {
    throw internalError(
      'ERR_UPDATE_DENIED',
      `${nodeModulesDir} cannot be written by this user`,
      asRoot(`update ${quotedPath}`)
    )
  }
  if (tryParseJsonObject(await readFromPackage(file, 'package.json'))?.['name'] !== basename(root))
    throw new UsageError(`${file} is not a Swarm package`, FILE_HINT)
  const args = ['install', '--global', '--prefix', dirname(project), '--no-audit', '--no-fund', resolve(file)]
  return {
    changelog: (await readFromPackage(file, 'CHANGELOG.md')).toString(),
    changelogCommand: statSync(file).isDirectory()
      ? `cat ${shellWord(resolve(file, 'CHANGELOG.md'))}`
      : `tar -xOf ${quotedPath} package/CHANGELOG.md`,
    install: () => step(`npm install ${basename(file)}`, () => quietly('npm', args))
  }
}

/**
 * Reads a top-level file from a package, which is a tarball or a directory (npm accepts both). Returns an empty buffer
 * if the file is missing.
 */
async function readFromPackage(file: string, name: string): Promise<Buffer> {
  if (statSync(file).isDirectory())
    return existsSync(join(file, name)) ? readFileSync(join(file, name)) : Buffer.alloc(0)
  const chunks: Buffer[] = []
  await list({
    file,
    strict: true,
    filter: (path) => path.slice(path.indexOf('/') + 1) === name,
    onReadEntry: (entry) => void entry.on('data', (chunk) => void chunks.push(chunk))
  }).catch((cause: Error) => {
    throw new UsageError(`${file} cannot be read as a package: ${cause.message}`, FILE_HINT, { cause })
  })
  return Buffer.concat(chunks)
}
