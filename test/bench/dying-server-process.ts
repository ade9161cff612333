// A server of the bench dying-server.ts. It listens on the ports in its arguments and answers 500 after SIGUSR2.

import { createServer } from 'node:http';

let status = 200;
process.on('SIGUSR2', () => (status = 500));
for (const port of process.argv.slice(2)) {
  const server = createServer({ keepAliveTimeout: 600_000 }, (_, response) => response.writeHead(status).end('ok'));
  server.listen(Number(port), '127.0.0.1');
}
