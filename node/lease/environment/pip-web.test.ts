import test from 'ava'
import { listen } from '../../files/web/_server.ts'
import { projectFolder } from './project/_project.ts'
import { readConstraints } from './pip-web.ts'

test('constraints come from a path or a URL with a login, and are never skipped', async (t) => {
  const file = `${projectFolder(t, { 'c.txt': 'ready<2' })}/c.txt`
  const { url, close } = await listen(({ headers }, response) =>
    response.writeHead(headers.authorization === `Basic ${btoa('ann:x')}` ? 200 : 404).end('ready<2')
  )
  t.teardown(close)
  for (const location of [file, `file://${file}`, url.replace('//', '//ann:x@')])
    t.is(await readConstraints(location, {}), 'ready<2')
  await t.throwsAsync(readConstraints(url, {}), { message: /answers 404/ })
})
