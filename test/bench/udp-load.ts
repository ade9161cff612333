// udp-load.ts GATEWAY ECHO COUNT: echoes on one port, and sends COUNT datagrams of 100 bytes through the gateway from 32
// clients that each wait for their answer. Prints how many datagrams the gateway has relayed.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const [gateway = 0, port = 0, count = 0] = process.argv.slice(2).map(Number);
const payload = Buffer.alloc(100, 'u');
await using echo = createSocket('udp4');
echo.on('message', (data, from) => echo.send(data, from.port, from.address));
await once(echo.bind(port, '127.0.0.1'), 'listening');
// A lost datagram would stop its client.
const timeout = setTimeout(() => process.exit(1), 60_000);

let sent = 0;
async function client(): Promise<void> {
  await using socket = createSocket('udp4');
  socket.connect(gateway, '127.0.0.1');
  await once(socket, 'connect');
  for (; sent < count;) {
    sent++;
    socket.send(payload);
    const [answer] = await once(socket, 'message');
    if (!payload.equals(answer)) throw new Error('the answer differs');
  }
}
await Promise.all(Array.from({ length: 32 }, client));
clearTimeout(timeout);
console.log(2 * sent);
