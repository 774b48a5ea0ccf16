/** Routes that list and read a job's downloaded result files. */
import { existsSync } from 'node:fs'
import { extname } from 'node:path'
import { Readable } from 'node:stream'
import { Hono } from 'hono'
import { listFiles, openFile } from '../../../files/result-files.ts'
import type { ApiContext } from '../context.ts'
import { JobParam } from '../../schema/common.ts'
import { FileQuery } from '../../schema/jobs.ts'
import { accept } from '../validate.ts'

/**
 * The files that a browser may display as images. All others are served as downloads, so that the browser executes
 * nothing.
 */
const IMAGE_MIME_TYPES: Readonly<Record<string, string>> = {
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.svg': 'image/svg+xml'
}

export function jobFileRoutes({ node }: ApiContext) {
  const job = accept('param', JobParam)
  return new Hono()
    .get('/:job/files', job, async (c) => {
      const { providers, dropped = [], upload } = await node.result(c.req.valid('param').job)
      const folders = [...providers, ...dropped].map(async ({ peer, name, folder, reason, missing }) => {
        if (folder === '' && !missing && upload !== undefined)
          return { peer, name, folder, reason: `uploaded directly to ${upload.url}`, files: [], isCut: false }
        const listed = missing ? { files: [], isCut: false } : await listFiles(folder)
        const isGone = !missing && folder !== '' && !existsSync(folder)
        return { peer, name, folder, reason: isGone ? `${folder} was moved or deleted` : reason, ...listed }
      })
      return c.json({ folders: await Promise.all(folders) })
    })
    .get('/:job/file', job, accept('query', FileQuery), async (c) => {
      const { peer, path, limit = Infinity } = c.req.valid('query')
      const { providers } = await node.result(c.req.valid('param').job)
      const folder = providers.find((each) => each.peer === peer && !each.missing)?.folder ?? ''
      const file = await openFile(folder, path)
      const { size } = await file.stat()
      const length = Math.min(size, limit)
      const bytes = length === 0 ? Readable.from([]) : file.createReadStream({ end: length - 1 })
      if (length === 0) await file.close()
      return c.body(Readable.toWeb(bytes) as ReadableStream, 200, {
        'content-type': IMAGE_MIME_TYPES[extname(path).toLowerCase()] ?? 'application/octet-stream',
        // SVG images can contain scripts.
        'content-security-policy': "default-src 'none'; style-src 'unsafe-inline'; sandbox",
        'x-content-type-options': 'nosniff'
      })
    })
}
