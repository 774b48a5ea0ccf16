import test from 'ava'
import { relocateKey } from './relocation.ts'

test('places of results move between real paths, and other keys between the paths as given', (t) => {
  const move = { from: '/home/a', to: '/home/b', real: { from: '/mnt/a', to: '/mnt/b' } }
  t.is(relocateKey('!data!result /mnt/a/adapter', move), '!data!result /mnt/b/adapter')
  t.is(relocateKey('!data!file /home/a/x', move), '!data!file /home/b/x')
})
