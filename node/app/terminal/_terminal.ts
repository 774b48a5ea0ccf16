/** Runs a command in a pseudo-terminal, for the `within` option of the test harness's `start`. Needs Python. */

/** The terminal has 33 rows and 99 columns. The exit code is the command's, or 256 less the number of the signal that ended it. */
const TERMINAL = `
import fcntl, json, os, pty, struct, sys, termios
before, replies = json.loads(sys.argv[1])
pid, terminal = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("HHHH", 33, 99, 0, 0))
    if before: os.read(0, 1)
    os.execvp(sys.argv[2], sys.argv[2:])
if before: os.write(terminal, b"\\n" + before.encode())
seen = ""
while True:
    try: part = os.read(terminal, 65536)
    except OSError: break
    seen += part.decode(errors="replace")
    os.write(1, part)
    while replies and replies[0][0] in seen:
        seen = seen.split(replies[0][0], 1)[1]
        os.write(terminal, replies.pop(0)[1].encode())
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`

/** As a job of a shell in that terminal: `swarm … &`. If it is suspended, the exit code is above 128. */
export function inBackground(): string[] {
  return [...inTerminal([]), 'bash', '-mc', '"$@" & wait $!', 'bash']
}

/** `replies` are `[prompt, input]` pairs, answered in order. `before` is typed before the command starts. */
export function inTerminal(replies: ReadonlyArray<readonly [string, string]>, before = ''): string[] {
  return ['python3', '-c', TERMINAL, JSON.stringify([before, replies])]
}
