import { execFile, spawn } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { freePort } from '../core/_free-port.ts'
import { findEnvironment } from '../lease/environment/environment.ts'

const AGENT = fileURLToPath(new URL('./swarm/_agent.py', import.meta.url))
/** Calls the agent as Ray's processes do when they start. */
const CALL_AGENT = `import grpc, sys
ask = grpc.insecure_channel("127.0.0.1:" + sys.argv[1]).unary_unary("/ray.rpc.ReporterService/HealthCheck")
print(ask(b"", wait_for_ready=True, timeout=60))`
/** Binds the port, as the real agent does first. */
const BIND_PORT = `import socket, sys
socket.create_server(("127.0.0.1", int(sys.argv[1].partition("=")[2])))
print("has the port")`

const environment = await findEnvironment()
const python = join(environment?.path ?? '', 'bin', 'python')
const real = environment === undefined ? test.skip : test
const NEEDS = environment === undefined ? ' [needs the managed Python environment: npm run setup]' : ''

real(`the stand-in answers Ray's processes until the dashboard agent starts${NEEDS}`, async (t) => {
  const port = String(await freePort())
  const standIn = spawn(python, ['-I', AGENT, '600', 'never', `--grpc-port=${port}`], { stdio: 'inherit' })
  t.teardown(() => standIn.kill('SIGKILL'))
  const { stdout } = await promisify(execFile)(python, ['-I', '-c', CALL_AGENT, port])
  t.is(stdout, "b''\n")
})

real(`the stand-in becomes the agent, which gets the port${NEEDS}`, async (t) => {
  const command = [python, '-I', '-c', BIND_PORT, `--grpc-port=${await freePort()}`]
  const { stdout } = await promisify(execFile)(python, ['-I', AGENT, '0.01', ...command])
  t.is(stdout, 'has the port\n')
})
