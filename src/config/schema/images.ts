import { z } from 'zod'
import { tlsSchema } from '../../io/tls/pinning.ts'
import { duration, secret } from '../values.ts'
import { section } from './section.ts'

const credentialFields = {
  username: z.string().min(1).optional().describe('The username to log in with.'),
  password: secret('token').optional().describe('The password or access token of that user. Read access is enough.'),
}
const isCompleteLogin = ({ username, password }: { username?: unknown; password?: unknown }) => !username === !password
const INCOMPLETE_LOGIN = 'a login needs both username and password'

const repositorySchema = section({
  url: z
    .string()
    .regex(
      /^(?:https?|file):\/\/[^@\s]+$/,
      'an https:// address without a login is expected; use username and password',
    )
    .describe('URL of the repository: `https://`, `http://` or `file://`.'),
  branch: z.string().min(1).optional().describe('The branch to check, if not the default one.'),
  ...credentialFields,
}).refine(isCompleteLogin, INCOMPLETE_LOGIN)

const registrySchema = section({
  registry: z
    .string()
    .regex(/^[^/@\s]+$/, 'a host with an optional port is expected, as in an image reference')
    .describe('The registry as it appears in image references, such as `docker.io` or `registry.lan:5000`.'),
  url: z
    .string()
    .refine(
      (url) => /^https?:\/\/[^/@\s]+\/?$/.test(url) && URL.canParse(url),
      'http://HOST or https://HOST is expected',
    )
    .optional()
    .describe('The URL to query instead, such as a mirror or the same host over `http://`.'),
  tls: tlsSchema().optional(),
  ...credentialFields,
}).refine(isCompleteLogin, INCOMPLETE_LOGIN)

export const images = section({
  paths: z.array(z.string().min(1)).prefault([]).describe('Folders and files to search for image references.'),
  repositories: z
    .array(repositorySchema)
    .prefault([])
    .describe('Git repositories, cloned again for each check. Needs `git`.'),
  everyMs: duration(3_600_000).prefault('1d').describe('Time between checks; at least an hour.'),
  ignore: z.array(z.string().min(1)).prefault([]).describe('Images and files to leave out; `*` matches any text.'),
  registries: z
    .array(registrySchema)
    .prefault([])
    .describe('Registries that need a login, a certificate or plain HTTP.'),
})
  .refine(
    ({ paths, repositories }) => paths?.length + repositories?.length !== 0,
    'at least one entry under `paths` or `repositories` is expected',
  )
  .optional()
  .describe('Reports container images that are missing or have an update (docs/images.md).')
