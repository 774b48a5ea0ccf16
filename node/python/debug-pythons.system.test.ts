/** pdb differs in each version of Python that jobs can ask for. */
import test from 'ava'
import { DOWNLOAD_MS, downloadPython } from '../lease/environment/_downloads.ts'
import { LOCKED_PYTHONS } from '../lease/environment/python-lock.ts'
import { debugTests } from './_debug-tests.ts'

for (const minor of LOCKED_PYTHONS) {
  let executable = ''
  test.serial.before(`find Python ${minor}`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    executable = await downloadPython(minor)
  })
  debugTests(`Python ${minor}`, () => executable)
}
