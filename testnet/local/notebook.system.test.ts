/**
 * The road of `swarm notebook`: the page, the token, the files, and what happens when a provider is lost. A small package
 * takes the place of JupyterLab; `node/app/http/notebook.system.test.ts` has the real one.
 */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, PATIENT_FLAGS, Stage, test as it } from './_stage.ts'
import { makeIndex } from './_wheels.ts'
import { inNamespace, until } from './process.ts'

/** Serves where JupyterLab is told to, to whoever has its token, and evaluates what it is asked. */
const LAB = `
import http.server, os, sys, urllib.parse
settings = dict(word[2:].split("=", 1) for word in sys.argv[1:])
token = open(os.environ["JUPYTER_TOKEN_FILE"]).read()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        allowed = self.headers["authorization"] == f"token {token}"
        self.send_response(200 if allowed else 403)
        self.end_headers()
        if allowed:
            self.wfile.write(str(eval(urllib.parse.unquote(self.path[2:]))).encode())


if __name__ == "__main__":
    http.server.HTTPServer((settings["ServerApp.ip"], int(settings["ServerApp.port"])), Handler).serve_forever()
`

/** Writes a file, and looks for the token where a notebook or others could see it. */
const FIRST =
  '" ".join(map(str, [open("by-hand.txt", "w").write("kept"), token in str(os.environ) + str(sys.argv), token]))'

const folder = mkdtempSync(join(tmpdir(), 'swarm-notebook-test-'))
let stage: Stage
test.before(async () => {
  if (NEEDS.includes(':')) return
  const index = makeIndex(join(folder, 'wheels'), [{ name: 'jupyterlab', version: '4.7.0', text: LAB }])
  const env = (): Record<string, string> => ({ ...index, SWARM_ENVIRONMENTS_DIR: join(folder, 'environments') })
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 43, memoryMib: 3000, env })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

/** Opens an address as a browser does, which works once, and asks the notebook for the value of an expression. */
const BROWSER = `
const [address, expression] = process.argv.slice(1)
const entered = await fetch(address, { redirect: 'manual' })
const cookie = entered.headers.get('set-cookie').split(';')[0]
const answer = await fetch(new URL('/?' + encodeURIComponent(expression), address), { headers: { cookie } })
process.stdout.write(await answer.text())
`

async function evaluate(address: string, expression: string): Promise<string> {
  const browser = [process.execPath, '--input-type=module', '-e', BROWSER, address, expression]
  const [file = '', ...args] = inNamespace(stage.requester.namespace, browser)
  return (await promisify(execFile)(file, args)).stdout
}

it(`${NEEDS} a notebook goes on with its files when its provider is lost, and they come back when it is stopped`, async (t) => {
  t.timeout(4 * TIMEOUT_MS)
  const { requester, testnet } = stage
  const output = stage.output()
  const places = ['--working-dir', stage.folder('x = 1'), '--output', output]
  const flags = ['--no-browser', '--ray', 'none', '--memory', '800MB', ...PATIENT_FLAGS, ...places]
  const notebook = stage.start(requester, ['notebook', ...flags])
  await notebook.waitFor('stdout', /^http.*\n/m)
  const [length, isSeen, token = ''] = (await evaluate(notebook.stdout.trim(), FIRST)).split(' ')
  t.deepEqual([length, isSeen, token.length], ['4', 'False', 64])
  const job = await notebook.job()
  await stage.event(
    requester,
    // The file, and the list that names it, in a folder.
    ({ event, files }) => event === 'storage:copied' && Number(files) > 2,
    'a copy of the file'
  )

  const { members } = await stage.view(requester, job)
  await testnet.kill(stage.byPeer(members[0]?.peer))
  await notebook.waitFor('stderr', /the notebook resumed there with your files/)
  // Until the server listens again, the page says that the job does not answer.
  const goesOn = async (): Promise<true | undefined> => {
    const { stdout } = await stage.swarm(requester, 'notebook', job, '--no-browser')
    return (await evaluate(stdout.trim(), 'open("by-hand.txt").read()')) === 'kept' || undefined
  }
  t.true(await until('the notebook to go on with its file', goesOn, TIMEOUT_MS))

  await stage.swarm(requester, 'job', 'stop', job)
  const { code, stderr } = await notebook.ended
  t.is(code, 124, stderr)
  const { members: last } = await stage.view(requester, job)
  t.is(readFileSync(join(output, last[0]?.name ?? '', 'by-hand.txt'), 'utf8'), 'kept')
  t.false((readFileSync(join(output, 'log.txt'), 'utf8') + stderr).includes(token))
})
