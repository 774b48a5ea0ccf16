/** The virtual cable between a network namespace and a bridge, with optional latency. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { TOOL_ENVIRONMENT } from '../../node/machine/privileged/host/command.ts'
import { command, TestnetError } from './command.ts'
import { inNamespace } from './process.ts'

/**
 * A cable from a port of the bridge `br0`, which is in the namespace `bridge`, to the interface `link` in `namespace`.
 */
export interface Cable {
  bridge: string
  port: string
  namespace: string
  link: string
}

/**
 * The delay in ms that a cable adds to IPv4 packets, in each direction. Keyed by the second byte of the remote address,
 * which is the number of the remote uplink (see `planHomes`).
 */
export type Delays = Record<number, number>

/** Connects a namespace to a bridge. The interface in the namespace is left down. */
export async function connectCable(cable: Cable, delays: Delays = {}): Promise<void> {
  const { bridge, port, namespace, link } = cable
  if (Object.keys(delays).length > 0) await startDelay(cable, delays)
  else {
    const vethArgs = [port, 'netns', bridge, 'type', 'veth', 'peer', 'name', link, 'netns', namespace]
    await command('ip', ['link', 'add', ...vethArgs])
  }
  await command('ip', ['-n', bridge, 'link', 'set', port, 'master', 'br0', 'up'])
}

/**
 * Forwards frames between two TAP devices after their delay. `netem` would do the same, but many kernels lack it. The
 * process runs in the bridge's namespace, and is killed when that is removed.
 */
const DELAY_SCRIPT = `
import fcntl, heapq, os, select, struct, sys, time

def tap(name):
    end = os.open('/dev/net/tun', os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(end, 0x400454CA, struct.pack('16sH', name.encode(), 0x1002))
    return end

inner, outer = tap(sys.argv[1]), tap(sys.argv[2])
delays = {int(line): float(ms) / 1000 for line, ms in (pair.split('=') for pair in sys.argv[3:])}
print('ready', flush=True)
held, count = [], 0
while True:
    wait = max(0, held[0][0] - time.monotonic()) if held else None
    for end in select.select([inner, outer], [], [], wait)[0]:
        try: frame = os.read(end, 65536)
        except BlockingIOError: continue
        far = frame[31 if end == inner else 27] if frame[12:14] == b'\\x08\\x00' else None
        count += 1
        heapq.heappush(held, (time.monotonic() + delays.get(far, 0), count, outer if end == inner else inner, frame))
    while held and held[0][0] <= time.monotonic():
        _, _, end, frame = heapq.heappop(held)
        try: os.write(end, frame)
        except OSError: pass  # A link that is down loses what is sent to it.
`

async function startDelay({ bridge, port, namespace, link }: Cable, delays: Delays): Promise<void> {
  const innerTap = `${port}-in`
  const pairs = Object.entries(delays).map((pair) => pair.join('='))
  const [file = 'nsenter', ...args] = inNamespace(bridge, ['python3', '-c', DELAY_SCRIPT, innerTap, port, ...pairs])
  const child = spawn(file, args, { env: TOOL_ENVIRONMENT, stdio: ['ignore', 'pipe', 'ignore'], detached: true })
  const started = await Promise.race([
    once(child.stdout, 'data').then(() => true),
    once(child, 'exit').then(() => false)
  ])
  child.stdout.destroy()
  child.unref()
  if (!started)
    throw new TestnetError('ERR_TESTNET_COMMAND', 'a link with a delay needs python3 and the device /dev/net/tun')
  await command('ip', ['-n', bridge, 'link', 'set', innerTap, 'netns', namespace, 'name', link])
}
