/** Parses a list such as `100-120` or `7,31-33`, which is the value of the environment variable or option `variable`. */
export function parseSeeds(variable: string, text: string): number[] {
  return text.split(',').flatMap((range) => {
    const [, first = '', last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? []
    if (first === '' || Number(last) < Number(first))
      throw new Error(`${variable} has "${range}"; expected 7 or 100-120.`)
    return Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index)
  })
}
