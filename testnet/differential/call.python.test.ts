import test from 'ava'
import { compareCalls } from './_call-comparison.ts'

test('a remote call gives what the local call gives', async (t) => {
  await compareCalls(t, ['python3', 'python3'])
})
