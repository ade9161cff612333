import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { listen } from '#test/support/ports.ts';
import { frameType } from './frames.ts';
import { FrameWriter } from './frame-writer.ts';

it.each([['a bare socket'], ['TLS']])('borrowed memory is returned once it is written to %s', async (kind) => {
  await using open = new AsyncDisposableStack();
  const server = createServer();
  await listen(server);
  open.defer(() => new Promise((resolve) => server.close(() => resolve())));
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
  const raw = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const far = await accepted;
  open.defer(() => {
    raw.destroy();
    far.destroy();
  });
  const near = kind === 'TLS' ? await secure(raw, far) : raw;
  if (near === raw) far.resume();
  const writer = new FrameWriter(near, { fill() {}, flushed() {} });
  for (const part of ['one', 'two', 'three']) {
    const returned = Promise.withResolvers<Buffer>();
    const chunk = Buffer.from(part);
    writer.payload(frameType.data << 8, 1, chunk);
    writer.giveBack(chunk, { recycle: returned.resolve });
    expect(String(await returned.promise)).toBe(part);
  }
});

it('memory that a socket is still reading is not overwritten, and is reused afterwards', async () => {
  const slow = new LateSocket();
  const quick = new LateSocket();
  const ofSlow = new FrameWriter(slow.asSocket, { fill() {}, flushed() {} });
  const ofQuick = new FrameWriter(quick.asSocket, { fill() {}, flushed() {} });
  ofSlow.payload(frameType.data << 8, 1, Buffer.from('kept'));
  for (let turn = 0; turn < 12; turn++) {
    ofQuick.payload(frameType.data << 8, 1, Buffer.from('gone'));
    await new Promise((resolve) => setImmediate(resolve));
    quick.writableLength = 0;
  }
  expect(slow.written.map((each) => each.toString('latin1', 9))).toEqual(['kept']);
  expect(quick.written).toHaveLength(12);
  expect(new Set(quick.written.map(({ buffer }) => buffer)).size).toBeLessThan(6);
});

/** Accepts every write, but only finishes reading it when the test says so. */
class LateSocket {
  writableLength = 0;
  readonly written: Buffer[] = [];

  write(data: Buffer): boolean {
    this.written.push(data);
    this.writableLength += data.length;
    return true;
  }

  get asSocket(): Socket {
    return this as unknown as Socket;
  }
}

/** Wraps both sockets in TLS and reads the far one. TLS consumes bytes some time after they are written. */
async function secure(raw: Socket, far: Socket): Promise<Socket> {
  const { certificate: cert, key } = testAuthority('a').server('a.test');
  const server = new TLSSocket(far, { isServer: true, cert, key });
  const near = connectTls({ socket: raw, rejectUnauthorized: false });
  for (const socket of [near, server]) socket.on('error', () => {});
  server.resume();
  await new Promise((resolve) => near.once('secureConnect', resolve));
  return near;
}
