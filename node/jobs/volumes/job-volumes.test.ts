import test from 'ava'
import { needsOf } from '../../../protocol/requester/_script.ts'
import { jobVolumes } from './job-volumes.ts'

type More = Partial<Parameters<typeof jobVolumes>[0]>
const volumes = (more: More) => jobVolumes({ needs: needsOf(), source: { dir: '/a' }, ...more }, []).volumes ?? []
const names = (more: More) =>
  volumes(more)
    .map(({ name }) => name)
    .join()

test('the default cache gives way to none, --forget and a volume in its place', (t) => {
  t.is(names({ volume: 'v:/v' }), 'v,home-cache')
  t.is(names({ volume: ['none', 'v:/v'] }), 'v')
  t.is(names({ volume: 'hf:~/.cache/huggingface' }), 'hf')
  t.is(names({ needs: needsOf({ forget: true }) }), '')
})

test('restricted datasets and projects are kept apart', (t) => {
  t.regex(
    names({ volume: 'v:/v', datasets: [{ name: 'patients', only: 'mine', via: '' }] }),
    /^v@\w{8},home-cache@\w{8}$/
  )
  t.notDeepEqual(volumes({}), volumes({ source: { dir: '/b' } }))
})

test('paths of the sandbox and overlapping volumes are refused', (t) => {
  for (const volume of [
    'v:/',
    'v:.',
    'v:~',
    'v:../usr/x',
    'v:/data',
    'v:~/output/x',
    ['a:x', 'b:/work/x/y'],
    ['a:x', 'a:y']
  ])
    t.throws(() => volumes({ volume }), { code: 'ERR_VOLUME_REFUSED' }, String(volume))
  t.is(names({ volume: ['a:/datasets', 'b:/datasets2', 'c:~/tokens'] }), 'a,b,c,home-cache')
})
