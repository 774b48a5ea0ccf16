import test from 'ava'
import { DOWNLOAD_MS, downloadPython } from '../../node/lease/environment/_downloads.ts'
import { compareCalls } from './_call-comparison.ts'

test('a remote call in Python 3.13 gives what the local call gives', async (t) => {
  t.timeout(DOWNLOAD_MS)
  await compareCalls(t, ['python3', await downloadPython('3.13')])
})
