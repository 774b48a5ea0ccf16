/** Tests the fork that becomes Ray's log monitor (`_swarm_ray/log_monitor.py`). Stand-ins replace the modules of Ray. */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'

const PACKAGE = fileURLToPath(new URL('.', import.meta.url))

/** Gives the fork a command whose script notes its surroundings in a file, and prints them with its exit code. */
const PROGRAM = `
import json, os, sys, tempfile, types
sys.path.append(sys.argv[1])
for name in ("ray", "ray._private", "ray._private.utils", "ray._raylet"):
    sys.modules[name] = types.ModuleType(name)
sys.modules["ray._private.utils"].set_kill_on_parent_death_linux = lambda: None
sys.modules["ray._raylet"].setproctitle = lambda title: None
from _swarm_ray.log_monitor import LogMonitor

unused = LogMonitor()
unused.close()
folder = tempfile.TemporaryDirectory()
script, notes = os.path.join(folder.name, "script.py"), os.path.join(folder.name, "notes")
with open(script, "w") as file:
    file.write("import json, os, sys\\nprint('not in the log')\\n"
        "json.dump([__name__, sys.argv[2], os.environ['LATER']], open(sys.argv[1], 'w'))\\nsys.exit(3)")
log_monitor = LogMonitor()
before = log_monitor.poll()
os.environ["LATER"] = "set"
log_monitor.start([sys.executable, "-u", script, notes, "--flag"])
codes = [unused.wait(), before, log_monitor.wait(), log_monitor.returncode]
print(json.dumps([codes, json.load(open(notes))]))
`

test('the fork runs the script of its command with the variables of that time, or ends without a command', (t) => {
  const output = execFileSync('python3', ['-I', '-B', '-c', PROGRAM, PACKAGE], { encoding: 'utf8' })
  t.deepEqual(JSON.parse(output), [
    [0, null, 3, 3],
    ['__main__', '--flag', 'set']
  ])
})
