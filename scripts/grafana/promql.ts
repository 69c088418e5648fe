import type { StateMappings } from './panels.ts'

/**
 * Builds a query for an enum metric. Such a metric has one series per state, and only the current state has the value
 * 1. The query yields the index of the current state, grouped by the `groupBy` label. Returns the expression and a
 * mapping from each index to its text and colour.
 */
export function enumStateQuery<Name extends string>(
  metric: { readonly name: string; readonly label: string; readonly where?: string; readonly groupBy: string },
  states: Readonly<Record<Name, readonly [text: string, colour: string]>>,
): { readonly expr: string; readonly states: StateMappings } {
  const stateEntries = Object.entries<readonly [string, string]>(states)
  const where = metric.where === undefined ? '' : `,${metric.where}`
  const stateExprs = stateEntries.map(
    ([state], index) => `${metric.name}{${metric.label}="${state}"${where}} * ${index}`,
  )
  return {
    expr: `max by (${metric.groupBy}) (${stateExprs.join(' or ')})`,
    states: Object.fromEntries(stateEntries.map(([, mapping], index) => [index, mapping])),
  }
}

/**
 * Returns an expression for a counter's increase over the dashboard's time range. PromQL's `increase` misses the first
 * increment of a new series, such as the first error of a new kind. The expression therefore uses the counter's full
 * value for any series created within the range.
 */
export const increaseInRange = (counter: string) =>
  `((${counter} unless ${counter} offset $__range) or round(increase(${counter}[$__range])))`

/** Returns an expression that counts the series that match a condition, or is 0 if none does. */
export const countOrZero = (condition: string) => `count(${condition}) or vector(0)`

/** Adds a placeholder series named "none" that appears while the expression returns nothing. */
export const withPlaceholderSeries = (expr: string, label: string) =>
  `${expr} or on () label_replace(vector(0), "${label}", "none", "", "")`
