import { parseAst } from 'rolldown/parseAst'
import { type ESTree, Visitor } from 'rolldown/utils'

/** This stands for a part of a template that is only known at run time, as `HOST` does in a sentence. */
export const PLACEHOLDER = 'VALUE'

export type SourceString = {
  /** The position of the string in its file. */
  readonly offset: number
  readonly text: string
  /** Whether the code holds the whole string as a command, as in a field named `command`. */
  readonly isCommand: boolean
}

const COMMAND_HOLDER = /^command$|\.command$|suggestedCommands\.set$|^getTimerCommand$/

/** The values of expressions that the file itself does not reveal, by their code. */
export type Samples = Readonly<Record<string, readonly string[]>>

/** Lists the strings of a TypeScript file. A template is listed once for each text that it can be seen to produce. */
export function listStrings(source: string, lang: 'ts' | 'tsx', samples: Samples = {}): SourceString[] {
  const strings = new Map<ESTree.Node, boolean>()
  const constants: ESTree.VariableDeclarator[] = []
  const functionNames: string[] = []
  const getCode = ({ start, end }: ESTree.Span) => source.slice(start, end)
  const addString = (node: ESTree.Node) => strings.set(node, strings.get(node) ?? false)
  const addIfCommand = (holder: string, value: ESTree.Node | null | undefined) => {
    if (value && COMMAND_HOLDER.test(holder)) strings.set(value, true)
  }
  new Visitor({
    Literal: addString,
    TemplateLiteral: addString,
    JSXText: addString,
    Property: ({ key, value }) => addIfCommand(getCode(key), value),
    CallExpression: ({ callee, arguments: [first] }) => addIfCommand(getCode(callee), first),
    FunctionDeclaration: ({ id }) => functionNames.push(id?.name ?? ''),
    'FunctionDeclaration:exit': () => functionNames.pop(),
    ReturnStatement: ({ argument }) => addIfCommand(functionNames.at(-1) ?? '', argument),
    VariableDeclarator: (node) => {
      constants.push(node)
      addIfCommand(getCode(node.id), node.init)
    },
  }).visit(parseAst(source, { lang }))

  function expand(node: ESTree.Node | null | undefined): readonly string[] {
    if (node && Object.hasOwn(samples, getCode(node))) return samples[getCode(node)] ?? []
    switch (node?.type) {
      case 'Literal':
        return typeof node.value === 'string' ? [node.value] : [PLACEHOLDER]
      case 'JSXText':
        return [node.value]
      case 'ConditionalExpression':
        return [...expand(node.consequent), ...expand(node.alternate)]
      case 'Identifier':
        return expand(constants.findLast(({ id, end }) => end < node.start && getCode(id) === node.name)?.init)
      case 'TemplateLiteral':
        return node.quasis.reduce(
          (starts, { value, tail }, index) => {
            const endings = tail ? [''] : [...new Set(expand(node.expressions[index]))]
            return starts.flatMap((start) => endings.map((ending) => `${start}${value.cooked}${ending}`))
          },
          [''],
        )
      default:
        return [PLACEHOLDER]
    }
  }

  return [...strings].flatMap(([node, isCommand]) => {
    const texts = expand(node).filter((text) => text !== PLACEHOLDER && (isCommand || text.includes(' ')))
    return texts.map((text) => ({ offset: node.start, text, isCommand }))
  })
}
