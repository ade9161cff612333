// A Pod of the cluster bench: a separate server at a Pod address, `node cluster-pod.ts ADDRESS PORT STATUS`. Every response
// states which address was called and how many bytes arrived. SIGTERM ends the server at once, like any program without
// a signal handler. Such programs need a preStop hook.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';

function answer(request: IncomingMessage, response: ServerResponse): void {
  let bytes = 0;
  request.on('data', (chunk: Buffer) => (bytes += chunk.length));
  request.on('end', () => {
    const body = `${request.socket.localAddress} ${bytes}`;
    response.writeHead(Number(status), { 'content-length': body.length });
    response.end(body);
  });
}

const [, , host = '', port = '', status = ''] = process.argv;
const server = createServer({ keepAliveTimeout: 300_000 }, answer);
server.listen({ port: Number(port), host, backlog: 1024 }, () => process.stdout.write('listening\n'));
