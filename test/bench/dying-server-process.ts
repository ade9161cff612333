// A server of the bench dying-server.ts. It listens on the ports in its arguments.

import { createServer } from 'node:http';

for (const port of process.argv.slice(2)) {
  const server = createServer({ keepAliveTimeout: 600_000 }, (_, response) => response.end('ok'));
  server.listen(Number(port), '127.0.0.1');
}
