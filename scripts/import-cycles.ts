/**
 * Finds files and folders that import each other in a cycle. There must be an order in which the entries of a folder can
 * be read, each using only those before it. `imports.test.ts` checks the repository.
 */
import { importsOf, isTestFile, resolveImport, type Sources } from './imports.ts'

/** An import that leads from one entry of a folder to another. */
interface Step {
  to: string
  via: string
}

/**
 * Returns the cycles as `a → b → a (file imports file, …)`. Type imports and dynamic imports count. Tests and their
 * helpers do not, since a test may use code that is built on top of what it tests.
 */
export function importCycles(sources: Sources): string[] {
  const graphs = new Map<string, Map<string, Step[]>>()
  for (const [file, source] of sources) {
    if (isTestFile(file)) continue
    for (const specifier of importsOf(source)) {
      const target = resolveImport(file, specifier)
      if (sources.has(target)) addStep(graphs, file, target)
    }
  }
  return [...graphs.values()].flatMap((graph) => cyclesOf(graph))
}

/** Adds an import to the graph of the folder that contains both files. There it leads from one entry to another. */
function addStep(graphs: Map<string, Map<string, Step[]>>, file: string, target: string): void {
  const from = file.split('/')
  const to = target.split('/')
  const shared = from.findIndex((part, depth) => part !== to[depth])
  if (shared === -1) return
  const folder = from.slice(0, shared).join('/')
  const graph = graphs.get(folder) ?? new Map<string, Step[]>()
  graphs.set(folder, graph)
  const entry = from.slice(0, shared + 1).join('/')
  const steps = graph.get(entry) ?? []
  graph.set(entry, steps)
  const next = to.slice(0, shared + 1).join('/')
  if (!steps.some((step) => step.to === next)) steps.push({ to: next, via: `${file} imports ${target}` })
}

/** The cycles of a folder. Each entry is in at most one of them. */
function cyclesOf(graph: Map<string, Step[]>): string[] {
  const reported = new Set<string>()
  const cycles: string[] = []
  for (const start of graph.keys()) {
    if (reported.has(start)) continue
    const cycle = shortestCycle(graph, start)
    if (cycle === undefined) continue
    for (const { to } of cycle) reported.add(to)
    const names = [start, ...cycle.map(({ to }) => to)].join(' → ')
    cycles.push(`${names} (${cycle.map(({ via }) => via).join(', ')})`)
  }
  return cycles
}

/** The shortest cycle through an entry; undefined if there is none. */
function shortestCycle(graph: Map<string, Step[]>, start: string): Step[] | undefined {
  const seen = new Set<string>()
  const ways: Step[][] = [[]]
  for (const way of ways) {
    for (const step of graph.get(way.at(-1)?.to ?? start) ?? []) {
      if (step.to === start) return [...way, step]
      if (seen.has(step.to)) continue
      seen.add(step.to)
      ways.push([...way, step])
    }
  }
  return undefined
}
