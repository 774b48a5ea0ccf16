/** What programs see through the preloaded library. */
import { mkdtempSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { execa } from 'execa'
import { hasPrivilege } from '../capabilities.ts'
import { A, B, HEAD, member, NEEDS, PRELUDE, pair, python, stateDir, test } from './_networks.ts'
import { loadNative } from './build.ts'
import { SharedNetwork, sharedNetworkProblem } from './shared-network.ts'

/** 192.0.2.1 stands for the internet, and 127.0.0.53 for the host's resolver. */
const CALLS = `
import itertools
ports = itertools.count(2000)
def make(host): return socket(AF_INET6 if ":" in host else AF_INET)
def server(host, only6, port):
    s = make(host)
    s.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1)
    if ":" in host: s.setsockopt(IPPROTO_IPV6, IPV6_V6ONLY, only6)
    s.bind((host, port)); s.listen()
    return s
def dial(s, host, port, blocking):
    c = make(host); c.setblocking(blocking)
    first = c.connect_ex((host, port))
    select.select([], [c], [], 20)
    error = first if blocking else c.getsockopt(SOL_SOCKET, SO_ERROR)
    if error: return first, error
    accepted, peer = s.accept()
    return (first, c.connect_ex((host, port)), c.getsockname()[0], c.getpeername(), accepted.getsockname(), peer[0],
        peer == accepted.getpeername(), peer[1] == c.getsockname()[1])
binds = [(host, 0) for host in ("0.0.0.0", "127.0.0.1", A, HEAD, "::", "::1", "::ffff:" + A)] + [("::", 1)]
for bound in binds:
    port = next(ports); s = server(*bound, port)
    for host, blocking in itertools.product(("0.0.0.0", "127.0.0.1", A, HEAD, "::1", "::", "::ffff:" + HEAD), (0, 1)):
        print(bound, s.getsockname(), host, blocking, dial(s, host, port, blocking))
    for second in binds: print(bound, second, outcome(lambda: server(*second, port).getsockname()))
print(outcome(lambda: server(B, 0, 0)), len({s.getsockname() for s in [server("", 0, 0) for _ in range(600)]}))
s = socket(); s.listen()
c = create_connection((A, s.getsockname()[1]), source_address=(A, 1999))
print(s.getsockname()[0], s.accept()[1], c.dup().getsockname())
for host in (A, B, "127.0.0.1", "192.0.2.1"):
    u = socket(AF_INET, SOCK_DGRAM); u.connect((host, 80)); print(u.getsockname()[0])
for host in (A, "", "127.0.0.53"):
    with socket(AF_INET, SOCK_DGRAM) as u:
        port = 53 if host == "127.0.0.53" else 1998
        u.bind((host, port)); socket(AF_INET, SOCK_DGRAM).sendto(b"x", (host or A, port)); print(u.getsockname(), u.recv(1))
for to in (("127.0.0.53", 53), ("192.0.2.1", 80)): print(create_connection(to, 20, ("", 0)).getpeername())
u = socket(AF_UNIX); u.bind("\\0" + "x" * 90); print(u.getsockname())
async def serve():
    await asyncio.start_server(lambda _, writer: (writer.write(b"hi"), writer.close()), None, 8000)
    for host in ("localhost", "::1", A):
        reader, writer = await asyncio.open_connection(host, 8000)
        print(await reader.read())
asyncio.run(serve())
`

const HOST = `${PRELUDE}
servers = [create_server(at) for at in (("127.0.0.53", 53), ("192.0.2.1", 80))]
sys.exit(subprocess.call([sys.executable, "-c", sys.argv[1]], env={"LD_PRELOAD": sys.argv[2]}))`

const withNamespaces = hasPrivilege() ? test : ava.serial.skip

withNamespaces(`socket calls give what the kernel gives in a network namespace ${NEEDS}`, async (t) => {
  const [{ network }] = await pair(t)
  const inNamespace = async (steps: string[], preload: string): Promise<string[]> => {
    const script = [...['link set lo up', ...steps].map((step) => `ip ${step}`), 'exec python3 -c "$@"'].join(' && ')
    const argv = ['-n', 'sh', '-c', script, 'sh', HOST, PRELUDE + CALLS, preload]
    return (await execa('unshare', argv, { lines: true, timeout: 60_000 })).stdout
  }
  const link = ['link add swarm0 up type veth', `addr add ${A}/16 dev swarm0`, `addr add ${HEAD}/32 dev swarm0`]
  const kernel = await inNamespace([...link, `route add local 192.0.2.1 dev lo src ${A}`], '')
  t.deepEqual(await inNamespace(['addr add 192.0.2.1/32 dev lo'], network.env.LD_PRELOAD), kernel)
})

test(`a running program learns its address, its link and the members' names ${NEEDS}`, async (t) => {
  const a = await member(t, 1)
  const program = python(
    t,
    a,
    `
import fcntl
print(gethostname(), os.uname().nodename, gethostbyname(gethostname())); input()
print(gethostbyname(gethostname()), getfqdn(), gethostbyname_ex("Node1"), gethostbyaddr(B)[0], getnameinfo((B, 1), NI_NUMERICSERV))
print(if_indextoname(if_nametoindex("swarm0")), inet_ntoa(fcntl.ioctl(socket(), 0x8915, struct.pack("40s", b"swarm0"))[20:24]))
os.system("hostname -I")`
  )
  t.is(await program.line(), 'swarm-1111111111 swarm-1111111111 127.0.0.1')
  await a.network.assignAddresses([`${A}/16`, `${HEAD}/32`])
  await a.network.nameHosts([{ address: B, names: ['other', 'node1'] }])
  program.go()
  t.is(await program.line(), `${A} swarm-1111111111 ('other', [], ['${B}']) other ('other', '1')`)
  t.is(await program.line(), `swarm0 ${A}`)
  t.is((await program.line()).trim(), `${A} ${HEAD}`)
})

test(`children keep the library with a cleared environment or their own LD_PRELOAD ${NEEDS}`, async (t) => {
  const a = await member(t, 1)
  const program = python(
    t,
    a,
    `
subprocess.run(["printenv", "LD_PRELOAD"], env={"LD_PRELOAD": "/other/member/libswarm-net.so libm.so.6"})
subprocess.run(["uname", "-n"], env={})
subprocess.run(["env", "-i", "uname", "-n"])
os.waitpid(os.posix_spawnp("uname", ["uname", "-n"], {}), 0)
os.environ.clear(); os.system("uname -n")
import ctypes; ctypes.CDLL(None).execle(b"/bin/uname", b"uname", b"-n", None, None)`
  )
  const both = `libm.so.6:${a.network.env.LD_PRELOAD}`
  t.is(await program.line(), both)
  t.is(a.network.environment({ LD_PRELOAD: 'libm.so.6' }).LD_PRELOAD, both)
  for (let way = 0; way < 5; way++) t.is(await program.line(), 'swarm-1111111111')
})

test(`the compiled files need no glibc newer than 2.17 ${NEEDS}`, async (t) => {
  t.is(await sharedNetworkProblem(stateDir), undefined)
  const cwd = join((await loadNative(stateDir)).library, '..')
  const { stdout } = await execa('objdump', ['-T', ...readdirSync(cwd)], { cwd })
  t.notRegex(stdout, /GLIBC.* dl(sym|addr)/, 'an old libc.so lacks these')
  t.is(Math.max(...[...stdout.matchAll(/GLIBC_2\.([0-9]+)/g)].map(([, minor]) => Number(minor))), 17)
})

test(`a folder from which the library would not be loaded is refused ${NEEDS}`, async (t) => {
  const folder = mkdtempSync(join(stateDir, 'my job'))
  await t.throwsAsync(SharedNetwork.open({ name: '1111111111', folder, uid: 0, stateDir }), {
    message: /without spaces/
  })
})
