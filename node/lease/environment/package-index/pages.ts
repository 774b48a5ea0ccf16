/** Reads and writes the pages of the simple repository API, as HTML (PEP 503) and JSON (PEP 691). */
import { unescape as unescapeUrl } from 'node:querystring'
import * as z from 'zod'
import { normalName } from '../packages/requirements.ts'

export const SIMPLE_JSON_TYPE = 'application/vnd.pypi.simple.v1+json'

const Hashes = z.record(z.string(), z.string())
const Metadata = z.union([z.boolean(), Hashes]).nullish()
const JsonFile = z.object({
  filename: z.string(),
  url: z.string(),
  hashes: Hashes.default({}),
  'requires-python': z.string().nullish(),
  yanked: z.union([z.boolean(), z.string()]).nullish(),
  'core-metadata': Metadata,
  'dist-info-metadata': Metadata,
  'upload-time': z.string().nullish(),
  size: z.number().nullish()
})
const JsonPage = z.object({ files: z.array(JsonFile) })

/** A wheel or source distribution, with the fields of a JSON page. */
export type ListedFile = Omit<z.infer<typeof JsonFile>, 'dist-info-metadata'>

const DISTRIBUTION = /^\w[\w.+!-]*\.(whl|zip|tgz|tar(\.(gz|bz2|xz))?)$/
const TAG = /<(a|base)\s((?:"[^"]*"|'[^']*'|[^'"<>])*)>/gi
const ATTRIBUTE = /([\w-]+)(?:\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S+)))?/g
const ENTITIES = new Map(Object.entries({ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }))

/** Whether a file is a distribution of a project. @param project a normalized name */
export function isFileOf(project: string, filename: string): boolean {
  if (!DISTRIBUTION.test(filename)) return false
  if (filename.endsWith('.whl')) return normalName(filename.split('-')[0]!) === project
  return [...filename.matchAll(/-v?\d/g)].some(({ index }) => normalName(filename.slice(0, index)) === project)
}

export function readJsonPage(text: string, base: URL): ListedFile[] {
  return JsonPage.parse(JSON.parse(text)).files.map(({ 'dist-info-metadata': legacyMetadata, ...file }) => ({
    ...file,
    url: new URL(file.url, base).href,
    'core-metadata': file['core-metadata'] ?? legacyMetadata
  }))
}

export function readHtmlPage(text: string, page: URL): ListedFile[] {
  const files: ListedFile[] = []
  let base = page
  for (const [, tag = '', attributeText = ''] of text.replaceAll(/<!--.*?(-->|$)/gs, '').matchAll(TAG)) {
    const attributes = attributesOf(attributeText)
    const url = URL.parse(attributes.get('href') ?? '', base.href)
    if (url === null) continue
    if (tag.toLowerCase() === 'base') base = url
    else files.push(linkedFile(url, attributes))
  }
  return files
}

/** Parses a link on an HTML page into a file entry. */
export function linkedFile(url: URL, attributes: ReadonlyMap<string, string> = new Map()): ListedFile {
  const metadata = attributes.get('data-core-metadata') ?? attributes.get('data-dist-info-metadata') ?? 'false'
  const yanked = attributes.get('data-yanked')
  return {
    filename: unescapeUrl(url.pathname.split('/').at(-1)!),
    url: url.href,
    hashes: readHash(url.hash.slice(1)) ?? {},
    'requires-python': attributes.get('data-requires-python'),
    'core-metadata': readHash(metadata) ?? metadata !== 'false',
    'upload-time': attributes.get('data-upload-time'),
    yanked: yanked === '' || yanked
  }
}

export function jsonPage(name: string, files: readonly ListedFile[]): string {
  return JSON.stringify({ meta: { 'api-version': '1.0' }, name, files }, (_, value: unknown) => value ?? undefined)
}

export function htmlPage(files: readonly ListedFile[]): string {
  return `<!DOCTYPE html>\n<html><body>\n${files.map(link).join('')}</body></html>\n`
}

function link({ url, filename, hashes, yanked, 'core-metadata': metadata, ...file }: ListedFile): string {
  const hash = writeHash(hashes)
  const attributes = Object.entries({
    href: hash === undefined ? url : `${url}#${hash}`,
    'data-requires-python': file['requires-python'],
    'data-core-metadata': metadata && (writeHash(metadata === true ? {} : metadata) ?? 'true'),
    'data-yanked': yanked === true ? '' : yanked
  }).flatMap(([name, value]) => (typeof value === 'string' ? [`${name}="${escapeHtml(value)}"`] : []))
  return `<a ${attributes.join(' ')}>${escapeHtml(filename)}</a>\n`
}

function readHash(text: string): Record<string, string> | undefined {
  const [, name, hex = ''] = /(?:^|&)(md5|sha\d+)=([0-9a-fA-F]+)/.exec(text) ?? []
  return name === undefined ? undefined : { [name]: hex }
}

function writeHash(hashes: Record<string, string>): string | undefined {
  const all = Object.entries(hashes)
  return (all.find(([name]) => name === 'sha256') ?? all[0])?.join('=')
}

function attributesOf(text: string): Map<string, string> {
  const found = [...text.matchAll(ATTRIBUTE)]
  return new Map(found.map(([, name = '', ...values]) => [name.toLowerCase(), unescapeHtml(values.join(''))]))
}

function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`)
}

function unescapeHtml(text: string): string {
  return text.replaceAll(/&(?:#(\d+|x[0-9a-f]+)|(\w+));/gi, (all, code: string | undefined, name: string) =>
    code === undefined ? (ENTITIES.get(name) ?? all) : String.fromCharCode(Number(`0${code}`))
  )
}
