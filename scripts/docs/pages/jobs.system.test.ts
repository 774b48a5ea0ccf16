/** The guides to a single job, on one provider with a GPU. */
import { pagesOn, type Reader } from '../_reader.ts'

/** An address from a documentation range. In the laptop's namespace it stands for the internet. */
const WEB = '203.0.113.10'

/** Returns once the server listens, and leaves it running in the background. */
const SERVER = `import http.server, os, socketserver
server = socketserver.TCPServer(('${WEB}', 80), http.server.SimpleHTTPRequestHandler)
if os.fork() == 0: server.serve_forever()
`

const page = pagesOn({
  hasGpus: true,
  env: () => ({ SWARM_EGRESS: 'internet', SWARM_EGRESS_NAME_SERVERS: WEB })
})

function saveProject({ at }: Reader): void {
  at().save('train.py', 'print("loss 0.25")\n')
  at().save('data/train.csv', 'x,y\n1,2\n')
}

page('docs/guides/run-a-program.md')
page('docs/guides/results.md', { prepare: saveProject })
page('docs/guides/in-place.md')
page('docs/guides/secrets.md', { prepare: saveProject })
page('docs/guides/volumes.md')
page('docs/guides/egress.md', {
  prepare: async ({ at }) => {
    at().save('~/server.py', SERVER)
    await at().run(`ip addr add ${WEB}/32 dev eth0 && python3 ~/server.py`)
  },
  replace: { 'https://example.com': `http://${WEB}` }
})
