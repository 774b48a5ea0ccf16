import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

/** Plays sftp-server, which closes a file after the first look. Prints whether the last look would save it. */
const PROGRAM = `import json, subprocess, sys, tempfile
from _swarm_saving.watch import Watch
SERVER = 'printf sftp-server > /proc/$$/comm; exec 3> model; echo; read _; exec 3>&-; echo; read _'
with tempfile.TemporaryDirectory() as out, subprocess.Popen(['sh', '-c', SERVER], cwd=out, stdin=-1, stdout=-1, bufsize=0) as server:
    watch = Watch({'output': out}, '', '')
    watch._find_open = dict  # sftp-server hides its descriptors.
    watch.may_serve = True
    look = lambda now, end='': watch.look(lambda *_: False, now, end in ('finish', 'fail'), end == 'stop', end == 'fail')[1]
    server.stdout.readline()
    look(0)
    server.stdin.write(b'\\n')
    server.stdout.readline()
    look(1)
    print(json.dumps(bool([look(*each) for each in json.loads(sys.argv[1])][-1])))`

for (const [when, looks, isSaved] of [
  ['at once', '[[2]]', false],
  ['if the job goes on', '[[4]]', true],
  ['if the job stops right afterwards', '[[2, "stop"], [9]]', false],
  ['if the program then fails', '[[2, "fail"]]', false],
  ['if the program handles the stop', '[[2, "stop"], [9, "finish"]]', true]
] as const)
  (process.platform === 'linux' ? test : test.skip)(
    `[needs Linux] a file that another member closes ${isSaved ? 'is' : 'is not'} saved ${when}`,
    async (t) => {
      const { stdout } = await execa('python3', ['-B', '-c', PROGRAM, looks], { cwd: join(import.meta.dirname, '..') })
      t.is(stdout, String(isSaved))
    }
  )
