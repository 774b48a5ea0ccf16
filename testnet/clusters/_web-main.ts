/** `_web-main.ts DIRECTORY ADDRESS`: serves the directory's wheel and a model hub over HTTPS. */
import { createReadStream, readdirSync, readFileSync } from 'node:fs'
import { request as forward } from 'node:http'
import { createServer } from 'node:https'
import { testHub } from '../../node/files/models/_hub.ts'

const [directory = '', address] = process.argv.slice(2)
process.chdir(directory)
const wheel = readdirSync('.').find((name) => name.endsWith('.whl')) ?? ''
const hub = await testHub({ 'a/b': { commit: 'c'.repeat(40), files: { 'config.json': Buffer.from('{"layers": 7}') } } })

createServer({ cert: readFileSync('cert.pem'), key: readFileSync('key.pem') }, ({ url = '', method }, response) => {
  if (url === `/${wheel}`) createReadStream(wheel).pipe(response)
  else if (url.startsWith('/simple/'))
    response.writeHead(200, { 'content-type': 'text/html' }).end(`<a href="/${wheel}">${wheel}</a>`)
  else
    forward(hub.url + url, { method }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    ).end()
}).listen(443, address)
