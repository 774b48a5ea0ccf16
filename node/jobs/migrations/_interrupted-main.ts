/**
 * Arguments: a network, and data directories. Migrates a copy `DIR.whole` of each. Then migrates more copies, each up to
 * another of its writes, prints their paths, and waits to be killed. So one `kill -9` interrupts them at many points.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Database } from '../../core/store/database.ts'
import { migrateDirectory } from './_directories.ts'

const MAX_POINTS = 6

const [network = '', ...dataDirs] = process.argv.slice(2)
const beforeWrite = new AsyncLocalStorage<() => Promise<void> | void>()

type Methods = Record<string, (...args: unknown[]) => unknown>

function intercept(object: object, names: string[]): void {
  const methods = object as Methods
  for (const name of names) {
    const original = methods[name]!
    methods[name] = async function (this: unknown, ...args) {
      await beforeWrite.getStore()?.()
      return await original.apply(this, args)
    }
  }
}

intercept(Database.prototype, ['put', 'del', 'batch', 'clear'])
intercept(fs.promises, ['rename', 'rm'])
syncBuiltinESMExports()

async function migrateCopy(dataDir: string, copy: string, onWrite: () => Promise<void> | void): Promise<void> {
  fs.cpSync(dataDir, copy, { recursive: true })
  await beforeWrite.run(onWrite, async () => await migrateDirectory(copy, network))
}

const interrupted: string[] = []
for (const dataDir of dataDirs) {
  let total = 0
  await migrateCopy(dataDir, `${dataDir}.whole`, () => void total++)
  const points = Array.from({ length: MAX_POINTS }, (_, at) => Math.ceil((total * (at + 1)) / (MAX_POINTS + 1)))
  for (const point of new Set(points)) {
    const copy = `${dataDir}.${point}-of-${total}`
    const reached = Promise.withResolvers<void>()
    let writes = 0
    const onWrite = async (): Promise<void> => {
      if (++writes <= point) return
      reached.resolve()
      await new Promise(() => {})
    }
    await Promise.race([reached.promise, migrateCopy(dataDir, copy, onWrite)])
    interrupted.push(copy)
  }
}
console.log(JSON.stringify(interrupted))
// This keeps the process alive, and ends it with the test.
process.stdin.resume()
