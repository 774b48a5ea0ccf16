/** A job fails if its program relies on files that its providers cannot share. */
import test from 'ava'
import { NEEDS, Stage, test as it } from './_stage.ts'

let stage: Stage

test.before(async () => {
  const env = (index: number) => ({ SWARM_SHARED_DIRS: index === 0 ? 'off' : 'trusted' })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, env })
})
test.after.always(async () => await (stage as Stage | undefined)?.down())

const PRELUDE = `import os, socket, time
rank = int(os.environ["SWARM_NODE_RANK"])
def write(path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file: file.write(str(rank))
write(f"{os.environ['SWARM_OUTPUT']}/own/{rank}.txt")
write(f"train/{rank}.log")
`
const PARTS = 'write(f"parts/{rank}.txt")'

async function run(program: string, ...flags: string[]) {
  const args = stage.program(PRELUDE + program, ['--nodes', '2', '--per-node', '--json', ...flags])
  const { code, stdout, stderr } = await stage.swarm(stage.requester, ...args)
  return { code, stderr, json: JSON.parse(stdout) }
}

it(`${NEEDS} each report of a job names the directory with parts of several providers`, async (t) => {
  const { code, stderr, json } = await run(PARTS)
  t.is(code, 125, stderr)
  t.regex(stderr, /cannot share a directory, so no provider sees the files that another writes/)
  for (const { unshared } of [json.view, json.result]) t.deepEqual(unshared.directories, ['parts'])
  t.is(stderr.match(/into parts\/.*`--shared none`/g)?.length, 1, stderr)
  for (const command of ['wait', 'show', 'result']) {
    const said = await stage.swarm(stage.requester, 'job', command, json.job)
    t.regex(said.stdout + said.stderr, /--shared\s+none/, command)
  }
})

it(`${NEEDS} separate copies that the user has asked for are no fault`, async (t) => {
  for (const flag of ['--shared=none', '--env=WORLD_SIZE=1'])
    t.like(await run(PARTS, flag), { code: 0, json: { result: { unshared: undefined } } })
})

it(`${NEEDS} a file that another provider wrote explains a FileNotFoundError`, async (t) => {
  const { code, stderr, json } = await run(`
address = os.environ["MASTER_ADDR"], int(os.environ["MASTER_PORT"])
if rank == 0:
    write("best/model.pt")
    socket.create_server(address).accept()
else:
    for _ in range(600):
        if socket.socket().connect_ex(address) == 0: break
        time.sleep(0.1)
    open("best/model.pt")
`)
  t.is(code, 1, stderr)
  t.like(json.result.unshared, { directories: ['best'], missingFile: 'best/model.pt' })
  t.is(stderr.match(/best\/model\.pt was written on another provider.*`--shared \.`/g)?.length, 1, stderr)
})
