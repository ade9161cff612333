import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { connectHttp2 } from './http2-client.ts';

/** A SETTINGS and a WINDOW_UPDATE frame that each allow 1 GiB. */
const wideOpen = Buffer.from('000006040000000000' + '000440000000' + '000004080000000000' + '40000000', 'hex');

/** Lets a client send, but never reads. */
async function silentServer() {
  const server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {}).write(wideOpen);
    onTestFinished(() => void socket.destroy());
  });
  onTestFinished(() => void server.close());
  return listen(server);
}

it('closes a socket that is still waiting for its address', async () => {
  const client = connectHttp2('https://gone.test', { lookup: () => {} });
  // A session emits `close` once its socket has closed.
  const closed = once(client.session, 'close');
  client.destroy();
  await expect(closed).resolves.toEqual([]);
});

it('closes a socket whose data is never read', async () => {
  const client = connectHttp2(`http://127.0.0.1:${await silentServer()}`, {});
  await once(client.session, 'remoteSettings');
  const stream = client.session.request({ ':method': 'POST' }).on('error', () => {});
  stream.write(Buffer.alloc(32 * 1024 * 1024));
  await expect.poll(() => client.session.socket.bytesWritten).toBeGreaterThan(1024 * 1024);
  const closed = once(client.session, 'close');
  client.destroy();
  await expect(closed).resolves.toEqual([]);
});
