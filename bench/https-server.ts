// This program is the HTTPS server for the probing benchmark. It always returns 401, as pveproxy does for an
// unauthenticated request.
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { selfSigned } from '../test/sockets/certificate.ts'

const server = createServer(selfSigned('bench', '127.0.0.1', 'rsa'), (_request, response) => {
  response.statusCode = 401
  response.end('No ticket\n')
})
server.listen({ port: 0, host: process.argv[2] ?? '127.0.0.1', backlog: 1024 }, () => {
  console.log((server.address() as AddressInfo).port)
})
// The server exits together with its parent process.
process.stdin.on('end', () => process.exit()).resume()
