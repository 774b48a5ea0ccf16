/**
 * Finds import cycles between files and between folders. Within each folder, the imports among its entries (files and
 * subfolders) must form a DAG. `imports.test.ts` checks the repository.
 */
import { importsOf, isTestFile, resolveImport, type Sources } from './imports.ts'

/** An import from one entry of a folder to another. `via` describes the import, for error messages. */
interface Edge {
  to: string
  via: string
}

/**
 * Returns the cycles as `a → b → a (file imports file, …)`. Type imports and dynamic imports count. Tests and their
 * helpers do not, since a test may use code that is built on top of what it tests.
 */
export function importCycles(sources: Sources): string[] {
  const graphs = new Map<string, Map<string, Edge[]>>()
  for (const [file, source] of sources) {
    if (isTestFile(file)) continue
    for (const specifier of importsOf(source)) {
      const target = resolveImport(file, specifier)
      if (sources.has(target)) addEdge(graphs, file, target)
    }
  }
  return [...graphs.values()].flatMap((graph) => cyclesOf(graph))
}

/** Adds an import as an edge to the graph of the deepest folder that contains both files. */
function addEdge(graphs: Map<string, Map<string, Edge[]>>, file: string, target: string): void {
  const from = file.split('/')
  const to = target.split('/')
  const commonDepth = from.findIndex((part, depth) => part !== to[depth])
  if (commonDepth === -1) return
  const folder = from.slice(0, commonDepth).join('/')
  const graph = graphs.get(folder) ?? new Map<string, Edge[]>()
  graphs.set(folder, graph)
  const entry = from.slice(0, commonDepth + 1).join('/')
  const edges = graph.get(entry) ?? []
  graph.set(entry, edges)
  const next = to.slice(0, commonDepth + 1).join('/')
  if (!edges.some((edge) => edge.to === next)) edges.push({ to: next, via: `${file} imports ${target}` })
}

/** The cycles of a folder. Each entry is in at most one of them. */
function cyclesOf(graph: Map<string, Edge[]>): string[] {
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
function shortestCycle(graph: Map<string, Edge[]>, start: string): Edge[] | undefined {
  const seen = new Set<string>()
  const paths: Edge[][] = [[]]
  for (const path of paths) {
    for (const edge of graph.get(path.at(-1)?.to ?? start) ?? []) {
      if (edge.to === start) return [...path, edge]
      if (seen.has(edge.to)) continue
      seen.add(edge.to)
      paths.push([...path, edge])
    }
  }
  return undefined
}
