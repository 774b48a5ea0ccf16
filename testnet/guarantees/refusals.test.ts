import test from 'ava'
import type { Command } from 'commander'
import { createProgram } from '../../node/app/cli/program.ts'
import { OPERATIONS } from '../../node/app/http/operations.ts'
import { COMMAND_ROWS, COMMANDS_WITHOUT_ROW } from './_refusal-commands.ts'
import { ROUTE_ROWS, ROUTES_WITHOUT_ROW } from './_refusal-routes.ts'

function withRows(table: Readonly<Record<string, readonly unknown[]>>): string[] {
  return Object.keys(table).filter((name) => table[name]?.length !== 0)
}

function mismatches(listed: readonly string[], existing: readonly string[]): string[] {
  return [
    ...existing.filter((name) => !listed.includes(name)).map((name) => `${name} is not listed`),
    ...listed.filter((name) => !existing.includes(name)).map((name) => `${name} does not exist`)
  ]
}

function namesBelow(parent: Command): string[] {
  return parent.commands.flatMap((command) => [
    command.name(),
    ...namesBelow(command).map((name) => `${command.name()} ${name}`)
  ])
}

test('every operation other than GET has a refused request, or a reason why not', (t) => {
  const operations = Object.keys(OPERATIONS).filter((name) => !name.startsWith('GET '))
  const listed = [...withRows(ROUTE_ROWS), ...Object.keys(ROUTES_WITHOUT_ROW)]
  t.deepEqual(mismatches(listed, operations), [], 'see _refusal-routes.ts')
})

test('every command has a refused call, or a reason why not', async (t) => {
  const listed = [...withRows(COMMAND_ROWS), ...Object.values(COMMANDS_WITHOUT_ROW).flat()]
  t.deepEqual(mismatches(listed, namesBelow(await createProgram([]))), [], 'see _refusal-commands.ts')
})
