import test from 'ava'
import { PortBlock } from './port-block.ts'

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] blocks that are open at the same time share no port', (t) => {
  const blocks = Array.from({ length: 20 }, () => new PortBlock())
  for (const block of blocks) t.teardown(() => block.close())
  const ports = blocks.flatMap((block) => Array.from({ length: 1000 }, () => block.take()))
  t.is(new Set(ports).size, 20 * 200)
})
