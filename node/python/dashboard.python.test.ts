/** Tests how Ray's dashboard is started on demand (`_swarm_ray/dashboard.py`). A small web server plays the dashboard. */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'

const FILE = fileURLToPath(new URL('_swarm_ray/dashboard.py', import.meta.url))

/** Its command line is that of Ray's dashboard: it listens at `--host` and `--port`. */
const WEB_SERVER = `
import http.server, sys
flags = dict(part.removeprefix("--").split("=") for part in sys.argv[1:])
class Page(http.server.BaseHTTPRequestHandler):
    log_message = lambda *_: None
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"page {self.path} of {flags}".encode())
http.server.HTTPServer((flags["host"], int(flags["port"])), Page).serve_forever()
`

/** Sends each request to a dashboard with this source. Prints the answers, and whether the dashboard ran afterwards. */
const PROGRAM = `
import http.client, importlib.util, json, os, socket, sys, tempfile, threading
sys.path.append(os.path.dirname(os.path.dirname(sys.argv[1])))
spec = importlib.util.spec_from_file_location("dashboard", sys.argv[1])
module = importlib.util.module_from_spec(spec)
spec.loader.exec_module(module)
folder = tempfile.TemporaryDirectory()
module.WANTED_FILE = os.path.join(folder.name, "wanted")
with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as two:
    own, port = one.getsockname()[1], two.getsockname()[1]
command = [sys.executable, "-c", sys.argv[2], "--host=127.0.0.1", "--port=1", "--disable-frontend", "--cluster=c"]
dashboard = module.Dashboard(command, own, lambda: ["its last line"])
server = socket.create_server(("127.0.0.1", port))
threading.Thread(target=module.accept_all, args=(server, dashboard), daemon=True).start()
answers = []
for method, path in json.loads(sys.argv[3]):
    connection = http.client.HTTPConnection("127.0.0.1", port)
    connection.request(method, path, "x" * 100_000 if method == "POST" else None)
    response = connection.getresponse()
    text = response.read().decode().replace(str(own), "OWN")
    answers.append([response.status, text, dashboard.is_running(), os.path.exists(module.WANTED_FILE)])
if dashboard.is_running():
    dashboard._process.kill()
print(json.dumps(answers))
`

function ask(source: string, requests: ReadonlyArray<[method: string, path: string]>): unknown {
  const argv = ['-I', '-B', '-c', PROGRAM, FILE, source, JSON.stringify(requests)]
  return JSON.parse(execFileSync('python3', argv, { encoding: 'utf8' }))
}

test("the first request starts the dashboard and gets its answer, and events of Ray's agents do not start it", (t) => {
  const page = "page /api/version of {'host': '0.0.0.0', 'port': 'OWN', 'cluster': 'c'}"
  t.deepEqual(
    ask(WEB_SERVER, [
      ['POST', '/report_events'],
      ['GET', '/api/version']
    ]),
    [
      [200, '', false, false],
      [200, page, true, true]
    ]
  )
})

test('if the dashboard cannot start, whoever asks for it is told why', (t) => {
  const [[status, text]] = ask('raise SystemExit(1)', [['GET', '/']]) as [[number, string]]
  t.is(status, 502)
  t.regex(text, /did not start.*350 MB.*\nits last line/)
})
