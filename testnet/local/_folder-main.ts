/** Serves a folder on loopback. Usage: _folder-main.ts PORT FOLDER */
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { join } from 'node:path'

/** A file named `slow-…` takes this long, as over a slow link. */
const SLOW_MS = 1000

const [port, folder = ''] = process.argv.slice(2)
createServer(({ url = '' }, response) => {
  readFile(join(folder, join('/', url))).then(
    (bytes) => setTimeout(() => response.end(bytes), url.includes('/slow-') ? SLOW_MS : 0),
    () => response.writeHead(404).end()
  )
}).listen(Number(port), '127.0.0.1', () => process.stdout.write('ready\n'))
