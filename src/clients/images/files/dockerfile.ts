import { createImageOccurrence, expandVariables, findUnsetVariables, type ImageOccurrence } from './image-use.ts'

type Instruction = { readonly name: string; readonly args: readonly string[]; readonly line: number }

/** Returns the images used by `FROM`, `COPY --from` and `RUN --mount`, excluding the file's own stages. */
export function findDockerfileImages(text: string): ImageOccurrence[] {
  const instructions = parseInstructions(text)
  const defaults = new Map<string, string>()
  const stages = new Set(['scratch'])
  const baseImages: ImageOccurrence[] = []
  const copySources: ImageOccurrence[] = []
  const argDependencies = new Map<string, string[]>()
  const listReferencedArgs = (rawText: string) => [
    ...new Set(findUnsetVariables(rawText).flatMap((key) => [key, ...(argDependencies.get(key) ?? [])])),
  ]
  let hasSeenFrom = false
  for (const { name, args, line } of instructions) {
    // A FROM instruction can use only an ARG that is declared before the first FROM.
    if (name === 'ARG' && !hasSeenFrom) {
      for (const [key = '', ...value] of args.map((word) => word.split('='))) {
        argDependencies.set(key, listReferencedArgs(value.join('=')))
        if (value.length > 0) defaults.set(key, expandVariables(value.join('='), defaults))
      }
    }
    const flags = args.slice(
      0,
      args.findIndex((word) => !word.startsWith('--')),
    )
    if (name === 'FROM') {
      const [rawText = '', , stage] = args.slice(flags.length)
      const image = expandVariables(rawText, defaults)
      // The image reference is incomplete if a variable in it expands to an empty string. For example, the file may
      // declare `ARG VERSION=""` and expect the real value from --build-arg.
      const isIncomplete = /^$|^[/:]|:-|[:@]$/.test(image)
      if (!stages.has(image.toLowerCase()))
        baseImages.push({
          ...createImageOccurrence(isIncomplete ? rawText : image, line),
          defaultedVariables: listReferencedArgs(rawText),
        })
      if (stage !== undefined) stages.add(stage.toLowerCase())
      hasSeenFrom = true
    }
    for (const flag of flags) {
      const from = /^--(?:mount=(?:.*,)?)?from=([^,]+)/.exec(flag)?.[1]
      // A value without `:`, `/` or `@` is assumed to be a stage name, a stage number or a build context, not an image.
      if (from !== undefined && /[:/@]/.test(from)) copySources.push(createImageOccurrence(from, line))
    }
  }
  return [...baseImages, ...copySources]
}

/**
 * Splits a Dockerfile into instructions and joins continued lines. It skips comments and here-documents, so that a line
 * such as Python's `from x import y` is not mistaken for a FROM instruction.
 */
function parseInstructions(text: string): Instruction[] {
  const escapeCharacter = /^#\s*escape\s*=\s*`/im.test(text) ? '`' : '\\'
  const instructions: Instruction[] = []
  let pending: { text: string; line: number } | undefined
  let heredocDelimiters: string[] = []
  for (const [index, raw] of text.split('\n').entries()) {
    const line = raw.trimEnd()
    if (heredocDelimiters.length > 0) {
      if (line.trim() === heredocDelimiters[0]) heredocDelimiters.shift()
      continue
    }
    if (/^\s*(?:#|$)/.test(line)) continue
    pending ??= { text: '', line: index + 1 }
    pending.text += line.endsWith(escapeCharacter) ? line.slice(0, -1) : line
    if (line.endsWith(escapeCharacter)) continue
    const [name = '', ...args] = pending.text.replace(/["']/g, '').trim().split(/\s+/)
    instructions.push({ name: name.toUpperCase(), args, line: pending.line })
    heredocDelimiters = args.flatMap((word) => /^\d*<<-?([A-Za-z_][\w.-]*)$/.exec(word)?.[1] ?? [])
    pending = undefined
  }
  return instructions
}
