/** The requests of Hugging Face's clients that a job's hub answers. Nothing else of a request reaches the real hub. */
import { isRevision } from '../models/address.ts'

export const HUB_PREFIX = '/hub'

/** Old repositories such as `gpt2` have no owner. */
const NAME = String.raw`(?<name>(?:\w[\w.-]{0,95}/)?\w[\w.-]{0,95})`
const PLACE = '(?<revision>[^/]+)(?:/(?<path>.*))?'
const API = new RegExp(`^/api/(?<type>models|datasets)/${NAME}(?:/(?<verb>revision|tree|paths-info)/${PLACE})?$`)
const FILE = new RegExp(`^/(?!api/|spaces/)(?:(?<type>datasets)/)?${NAME}/(?<verb>resolve)/${PLACE}$`)

export interface HubRequest {
  verb: 'revision' | 'tree' | 'paths-info' | 'resolve'
  /** `OWNER/MODEL` or `datasets/OWNER/NAME`. */
  repository: string
  revision: string
  path: string
}

/** Undefined for everything but a download or a file list. */
export function parseHubRequest(method: string, url: string): HubRequest | undefined {
  const [target = ''] = url.slice(HUB_PREFIX.length).split('?')
  const { type, name, verb = 'revision', ...place } = (API.exec(target) ?? FILE.exec(target))?.groups ?? {}
  const revision = decodeURIComponent(place['revision'] ?? 'main')
  const methods = verb === 'paths-info' ? ['POST'] : ['GET', 'HEAD']
  if (name === undefined || !isRevision(revision) || !methods.includes(method)) return undefined
  return {
    verb: verb as HubRequest['verb'],
    repository: type === 'datasets' ? `datasets/${name}` : name,
    revision,
    path: decodeURIComponent(place['path'] ?? '')
  }
}
