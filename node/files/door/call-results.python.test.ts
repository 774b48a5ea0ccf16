/** Results are data. Some data is pickled with functions that could also run anything. */
import test from 'ava'
import { callNode } from './_call-node.ts'

test('times with a zone come back, and no other attribute is looked up for a result', async (t) => {
  const node = await callNode(t)
  node.write({
    'main.py': `import datetime, pickle, time, zoneinfo, swarm

def times():
    return datetime.datetime(2020, 7, 1, tzinfo=zoneinfo.ZoneInfo("Europe/Paris")), time.gmtime(0)

print(repr(swarm.job(times)()) == repr(times()))
try:
    swarm.job(lambda: zoneinfo.ZoneInfo.clear_cache)()
except pickle.UnpicklingError as error:
    print(error)
`
  })
  const { stdout, stderr } = await node.python(['main.py'])
  t.regex(stdout, /^True\nthe result has a builtins\.getattr, /, stderr)
})
