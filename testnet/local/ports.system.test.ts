/** `swarm job forward` and `swarm job copy`: a web server in a job, and its files, used from the requester's machine. */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type CommandResult, Running, withTimeout } from './_running.ts'
import { stage } from './_shared-stage.ts'
import { NEEDS, test as it } from './_stage.ts'
import { inNamespace } from './process.ts'

/** Answers with the length of an upload and who runs it, and echoes the text of WebSockets. Listens a second late. */
const WEB_SERVER = `
import base64, hashlib, http.server, os, time
class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    def log_message(self, *args): pass
    def answer(self, body):
        self.send_response(200)
        self.send_header('content-length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self):
        key = self.headers.get('sec-websocket-key')
        if key is None: return self.answer(b'x' * int(self.path[1:]))
        accept = hashlib.sha1((key + '258EAFA5-E914-47DA-95CA-C5AB0DC85B11').encode()).digest()
        self.send_response(101)
        for name, value in ('upgrade', 'websocket'), ('connection', 'upgrade'): self.send_header(name, value)
        self.send_header('sec-websocket-accept', base64.b64encode(accept).decode())
        self.end_headers()
        head = self.rfile.read(6)
        text = bytes(byte ^ head[2 + at % 4] for at, byte in enumerate(self.rfile.read(head[1] & 127)))
        self.wfile.write(bytes([0x81, len(text)]) + text)
    def do_PUT(self):
        self.answer(str(len(self.rfile.read(int(self.headers['content-length'])))).encode())
print('ready', flush=True)
time.sleep(1)
http.server.ThreadingHTTPServer(('localhost', 8888), Web).serve_forever()
`

/** Uses the web server as a browser does, over kept connections. Prints what came back. */
const BROWSER = `
const [port] = process.argv.slice(1)
const at = '127.0.0.1:' + port
const upload = await fetch('http://' + at + '/', { method: 'PUT', body: new Uint8Array(5_000_000) })
const download = await fetch('http://' + at + '/7000000')
const socket = new WebSocket('ws://' + at + '/')
socket.onopen = () => socket.send('hello')
const echo = await new Promise((resolve, reject) => {
  socket.onmessage = ({ data }) => resolve(data)
  socket.onerror = reject
})
console.log(await upload.text(), (await download.arrayBuffer()).byteLength, echo)
process.exit(0)
`

async function browse(port: string): Promise<CommandResult> {
  const node = [process.execPath, '--input-type=module', '-e', BROWSER, port]
  const [file = '', ...args] = inNamespace(stage.requester.namespace, node)
  const running = new Running(spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'] }))
  return await withTimeout(running.ended, () => `pages from port ${port}: ${running.stderr}`)
}

it(`${NEEDS} uploads, downloads and WebSockets reach a web server in a job, also on its next provider, and files go in and out`, async (t) => {
  const { requester } = stage
  const needs = { minNodes: 1 }
  const job = await stage.submit(requester, WEB_SERVER, { needs, waitMs: 60_000 })
  const forward = stage.start(requester, ['job', 'forward', job, '8888'])
  await forward.waitFor('stderr', /the job runs on/)
  await forward.waitFor('stdout', /→ port 8888/)
  const port = /127\.0\.0\.1:(\d+) → port 8888/.exec(forward.stdout)?.[1] ?? ''
  t.is(port, '8888')
  t.like(await browse(port), { code: 0, stdout: '5000000 7000000 hello\n' })

  const folder = stage.folder('print(1)')
  const copy = async (...places: string[]) => await stage.swarm(requester, 'job', 'copy', ...places)
  t.like(await copy(folder, `${job}:$SWARM_OUTPUT/mine`), { code: 0 })
  t.like(await copy(`${job}:$SWARM_OUTPUT/mine`, folder), { code: 0 })
  t.is(readFileSync(join(folder, 'mine', 'main.py'), 'utf8'), 'print(1)')
  const refused = await copy(folder, `${job}:/sent`)
  t.not(refused.code, 0)
  t.regex(refused.stderr, /Read-only file system/)

  const { lead } = await stage.waitForProgram(requester, job)
  await stage.testnet.kill(lead)
  await forward.waitFor('stderr', /the job now runs on .*; new connections go there/)
  t.like(await browse(port), { code: 0, stdout: '5000000 7000000 hello\n' })

  t.is((await stage.swarm(requester, 'job', 'stop', job)).code, 0)
  const { code, stderr } = await forward.ended
  t.is(code, 0, stderr)
  t.regex(stderr, /the job has ended, and its ports are closed/)
  await stage.testnet.start(lead)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
