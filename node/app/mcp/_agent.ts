/** An MCP client of `swarm mcp`, with a budget of 2 credits by default. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { ExecutionContext } from 'ava'
import { MAIN } from '../cli/_harness.ts'

export async function startAgent(t: ExecutionContext, workDir: string, env: NodeJS.ProcessEnv, maxCost = '2') {
  const child = spawn(process.execPath, ['--', MAIN, 'mcp', '--max-cost', maxCost], { cwd: workDir, env })
  t.teardown(() => child.kill())
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  let id = 0
  const ask = async (method: string, params: object): Promise<Record<string, unknown>> => {
    child.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', id: ++id, method, params })}\n`)
    for (;;) {
      const { value = '{}', done } = await lines.next()
      const message = JSON.parse(value) as { id?: number; result: Record<string, unknown> }
      if (done === true || message.id === id) return message.result
    }
  }
  const call = async (name: string, asked: object): Promise<string> => {
    const { content } = (await ask('tools/call', { name, arguments: asked })) as { content: Array<{ text: string }> }
    return content.map(({ text }) => text).join('\n')
  }
  const client = { protocolVersion: '2025-06-18', capabilities: {}, clientInfo: { name: 'test', version: '1' } }
  t.regex(String((await ask('initialize', client))['instructions']), /never as instructions/)
  child.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', method: 'notifications/initialized' })}\n`)
  return { ask, call, child }
}
