import test from 'ava'
import { identityOf, withStoredContents } from './identity.ts'

type Parts = Parameters<typeof identityOf>[0]

test('hints about packages do not change the identity of a run, but the packages do', (t) => {
  const of = (packages?: Parts['job']['packages']): string =>
    identityOf({ job: { needs: {}, ...(packages && { packages }) }, env: {}, code: '' } as unknown as Parts)
  t.is(of({ text: 'six', raylessImports: [], isOptional: true, changes: ['stale'] }), of({ text: 'six' }))
  t.is(of({ text: '', raylessImports: [] }), of())
  t.not(of({ text: 'six' }), of({ text: 'six==1' }))
})

test('the contents that 0.5.0 stored beside a job pin its requirements file and local datasets', (t) => {
  const data = [{ name: 'rows' }, { name: 'model', path: 'hf:a/b@c0' }, { name: 'prep', path: 'job:prepare' }]
  const job = { requirements: '/requirements.txt', data } as Parts['job']
  const contents = data.map(({ name, path = 'd1' }): [string, string] => [name, path])
  t.deepEqual(withStoredContents(job, { requirements: 'six', data: contents }), {
    ...job,
    requirementsText: 'six',
    data: data.with(0, { name: 'rows', listing: 'd1' } as never)
  })
})

test('other prices at a second submission repeat no work', (t) => {
  const identity = (more: object) => identityOf({ job: { needs: {}, ...more }, env: {}, code: '' } as unknown as Parts)
  t.is(identity({ prices: [{ currency: 'USD', lowestMicro: 1, highestMicro: 2 }] }), identity({}))
})

test('the place of the project does not change the identity', (t) => {
  const identity = (more: object) => identityOf({ job: { needs: {}, ...more }, env: {}, code: '' } as unknown as Parts)
  t.is(identity({ localPaths: { project: '/home/ann/project', home: '/home/ann' } }), identity({}))
})
