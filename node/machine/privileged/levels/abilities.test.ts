import test from 'ava'
import { requireAbility } from '../abilities.ts'
import { createProcessSandboxes } from '../process/process.ts'

test('asking a level for an ability that it lacks is an error that names both', (t) => {
  const privileged = createProcessSandboxes({ owner: 'test', stateDir: '/nonexistent' })
  t.throws(() => requireAbility(privileged, 'mounts'), { code: 'missing-ability', message: /process sandbox.*mounts/ })
  t.regex(requireAbility(privileged, 'copies').sandboxRoot('0123456789'), /0123456789$/)
})
