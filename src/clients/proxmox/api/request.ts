/** An API request. It consists of a path template from the API schema and the parameters, including path parameters. */
export type ApiRequest = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** The path template, such as `/nodes/{node}/journal`. */
  readonly path: string
  readonly params?: Readonly<Record<string, string | number | boolean | undefined>>
}

export type EncodedRequest = {
  /** The request path, including the query string of a GET. */
  readonly target: string
  /** The form body of a POST or PUT, which is empty if there are no parameters. */
  readonly body?: string
}

const API_BASE_PATH = '/api2/json'

/**
 * Encodes a request. `=` and `;` in values are percent-encoded, because journal cursors and task IDs (UPIDs) contain
 * them and pveproxy treats both as separators in form data. Booleans are sent as 0 and 1.
 */
export function encodeRequest({ method, path, params = {} }: ApiRequest): EncodedRequest {
  const pathParams = new Set<string>()
  const resolvedPath = path.replace(/\{([^}]+)\}/g, (_, name: string) => {
    pathParams.add(name)
    return encodeURIComponent(String(params[name] ?? ''))
  })
  const form = Object.entries(params)
    .filter(([name, value]) => value !== undefined && !pathParams.has(name))
    .map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(toFormValue(value ?? ''))}`)
    .join('&')
  if (method === 'POST' || method === 'PUT') return { target: API_BASE_PATH + resolvedPath, body: form }
  return { target: API_BASE_PATH + resolvedPath + (form === '' ? '' : `?${form}`) }
}

/** Reports whether a request changes nothing. The ping of a guest agent is the only such request that is no GET. */
export function isRepeatable({ method, path }: ApiRequest): boolean {
  return method === 'GET' || path.endsWith('/agent/ping')
}

/** Formats a request for error messages, such as `GET /nodes/pve1/status`. */
export function formatApiRequest({ method, path, params = {} }: ApiRequest): string {
  return `${method} ${path.replace(/\{([^}]+)\}/g, (_, name: string) => String(params[name] ?? name))}`
}

function toFormValue(value: string | number | boolean): string {
  return typeof value === 'boolean' ? String(Number(value)) : String(value)
}
