/** Strips the stray characters that chat apps and CRLF scripts add to ids, names and values on a command line. */
import type { Command } from 'commander'
import { pastedValue } from '../../core/text/pasted.ts'

/** Arguments that are Swarm identifiers. Programs, paths and inputs are free text, and are not cleaned. */
const IDENTIFIER_ARGUMENTS = /^(?:job|name|who|provider|network|service|study|map|pipeline|replicas|port|address)$/
/** Placeholders of the flags whose values are free text, and are not cleaned. */
const FREE_TEXT_PLACEHOLDERS = /PATH|FILE|DIR|FOLDER|TEXT|HOW|=/

export function cleanArguments({ args, registeredArguments: declaredArguments }: Command): string[] {
  return args.map((word, index) => {
    const argument = declaredArguments[index] ?? declaredArguments.find(({ variadic }) => variadic)
    return IDENTIFIER_ARGUMENTS.test(argument?.name() ?? '') ? pastedValue(word) : word
  })
}

export function cleanFlags<Flags extends object>({ options }: Command, flags: Flags): Flags {
  const names = options
    .filter((option) => !FREE_TEXT_PLACEHOLDERS.test(option.flags))
    .map((option) => option.attributeName())
  const clean = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(clean) : typeof value === 'string' ? pastedValue(value) : value
  const entries = Object.entries(flags).map(([name, value]) => [name, names.includes(name) ? clean(value) : value])
  return Object.fromEntries(entries) as Flags
}
