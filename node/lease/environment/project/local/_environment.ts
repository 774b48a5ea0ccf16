/** For tests: the metadata of local environments, and indexes on disk. */
import { hash } from 'node:crypto'

export interface Installed {
  name: string
  version: string
  needs?: string[]
  /** The paths in its RECORD. Default: a package of its name */
  files?: string[]
  /** @default 'py3-none-any' */
  tag?: string
  installer?: string
  directUrl?: object
}

export function metadataOf({ name, version, needs = [] }: Installed): string {
  return [`Name: ${name}`, `Version: ${version}`, ...needs.map((line) => `Requires-Dist: ${line}`), ''].join('\n')
}

/** The files of a venv, for `projectFolder`. */
export function venvFiles(prefix: string, installed: readonly Installed[], python = '3.12'): Record<string, string> {
  const files: Record<string, string> = { [`${prefix}/pyvenv.cfg`]: `home = /usr/bin\nversion = ${python}.4\n` }
  for (const each of installed) {
    const { name, version, files: paths = [`${name}/__init__.py`], tag = 'py3-none-any', installer = 'pip' } = each
    const info = `${prefix}/lib/python${python}/site-packages/${name}-${version}.dist-info`
    files[`${info}/METADATA`] = metadataOf(each)
    files[`${info}/RECORD`] = paths.map((path) => `${path},,\n`).join('')
    files[`${info}/WHEEL`] = `Tag: ${tag}\n`
    files[`${info}/INSTALLER`] = `${installer}\n`
    if (each.directUrl !== undefined) files[`${info}/direct_url.json`] = JSON.stringify(each.directUrl)
  }
  return files
}

/** The files of an index with these distributions, each of which has its own name as content. */
export function indexFiles(
  folder: string,
  filenames: readonly string[],
  metadata: Readonly<Record<string, string>> = {}
): Record<string, string> {
  const files: Record<string, string> = {}
  for (const filename of filenames) {
    const [name = ''] = filename.split('-')
    const page = `${folder}/${name.replaceAll('_', '-')}/index.html`
    const described = metadata[name] && ` data-core-metadata="sha256=${hash('sha256', metadata[name])}"`
    const link = `<a href="../${filename}#sha256=${hash('sha256', filename)}"${described ?? ''}>${filename}</a>\n`
    files[page] = `${files[page] ?? ''}${link}`
    files[`${folder}/${filename}`] = filename
  }
  return files
}
