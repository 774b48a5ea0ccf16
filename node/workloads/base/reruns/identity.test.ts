import test from 'ava'
import { identityOf } from './identity.ts'

type Parts = Parameters<typeof identityOf>[0]

test('hints about packages do not change the identity of a run, but the packages do', (t) => {
  const of = (packages?: Parts['job']['packages']): string =>
    identityOf({ job: { needs: {}, ...(packages && { packages }) }, contents: {}, env: {}, code: '' } as Parts)
  t.is(of({ text: 'six', raylessImports: [], isOptional: true, changes: ['stale'] }), of({ text: 'six' }))
  t.is(of({ text: '', raylessImports: [] }), of())
  t.not(of({ text: 'six' }), of({ text: 'six==1' }))
})
