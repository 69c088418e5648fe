/** Returns one path for each circle that a depth-first search finds, such as `a -> b -> a`. */
export function circlesIn(edges: readonly (readonly [from: string, to: string])[]): string[] {
  const next = Map.groupBy(edges, ([from]) => from)
  const visited = new Set<string>()
  const circles = new Set<string>()
  const visit = (node: string, path: readonly string[]): void => {
    if (path.includes(node)) circles.add([...path.slice(path.indexOf(node)), node].join(' -> '))
    if (visited.has(node)) return
    visited.add(node)
    for (const [, to] of next.get(node) ?? []) visit(to, [...path, node])
  }
  for (const node of next.keys()) visit(node, [])
  return [...circles]
}
