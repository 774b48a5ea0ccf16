import test from 'ava'
import { identityOf } from './identity.ts'

type Parts = Parameters<typeof identityOf>[0]

test('hints about packages do not change the identity of a run, but the packages do', (t) => {
  const of = (packages?: Parts['job']['packages']): string =>
    identityOf({ job: { needs: {}, ...(packages && { packages }) }, env: {}, code: '' } as unknown as Parts)
  t.is(of({ text: 'six', raylessImports: [], isOptional: true, changes: ['stale'] }), of({ text: 'six' }))
  t.is(of({ text: '', raylessImports: [] }), of())
  t.not(of({ text: 'six' }), of({ text: 'six==1' }))
})

test('other prices at a second submission repeat no work', (t) => {
  const identity = (more: object) => identityOf({ job: { needs: {}, ...more }, env: {}, code: '' } as unknown as Parts)
  t.is(identity({ prices: [{ currency: 'USD', lowestMicro: 1, highestMicro: 2 }] }), identity({}))
})

test('the place of the project does not change the identity', (t) => {
  const identity = (more: object) => identityOf({ job: { needs: {}, ...more }, env: {}, code: '' } as unknown as Parts)
  t.is(identity({ localPaths: { project: '/home/ann/project', home: '/home/ann' } }), identity({}))
})
