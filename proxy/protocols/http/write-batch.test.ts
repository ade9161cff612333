import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { listen } from '#test/support/ports.ts';
import { WriteBatch, type WriteOwner } from './write-batch.ts';

class Owner implements WriteOwner {
  writables = 0;
  flushes = 0;

  writable(): void {
    this.writables++;
  }

  flushed(): void {
    this.flushes++;
  }
}

interface Pair extends AsyncDisposable {
  readonly near: Socket;
  readonly far: Socket;
}

async function pair(): Promise<Pair> {
  const server = createServer({ allowHalfOpen: true });
  const port = await listen(server);
  const accepted = new Promise<Socket>((resolve) => server.once('connection', resolve));
  const near = connect(port, '127.0.0.1');
  await new Promise((resolve) => near.once('connect', resolve));
  const far = await accepted;
  near.on('error', () => {});
  far.on('error', () => {});
  return {
    near,
    far,
    async [Symbol.asyncDispose]() {
      near.destroy();
      far.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function read(socket: Socket, length: number): Promise<Buffer> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let size = 0;
    socket.on('data', (data: Buffer) => {
      chunks.push(data);
      size += data.length;
      if (size >= length) resolve(Buffer.concat(chunks));
    });
  });
}

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Both ends of a TLS connection, which consumes bytes some time after they are written. */
async function securePair(): Promise<Pair> {
  const sockets = await pair();
  const { certificate: cert, key } = testAuthority('a').server('a.test');
  const far = new TLSSocket(sockets.far, { isServer: true, cert, key });
  const near = connectTls({ socket: sockets.near, rejectUnauthorized: false });
  for (const socket of [near, far]) socket.on('error', () => {});
  await new Promise((resolve) => near.once('secureConnect', resolve));
  return { near, far, [Symbol.asyncDispose]: () => sockets[Symbol.asyncDispose]() };
}

describe('borrowed memory', () => {
  it.each([
    ['a bare socket', pair],
    ['TLS', securePair],
  ])('is returned once it is written to %s, however small it is', async (_, connected) => {
    await using sockets = await connected();
    sockets.far.resume();
    const batch = new WriteBatch(sockets.near, new Owner());
    for (const part of ['one', 'two', 'three']) {
      const returned = Promise.withResolvers<Buffer>();
      batch.addLent(Buffer.from(part), { recycle: returned.resolve });
      expect(String(await returned.promise)).toBe(part);
    }
  });
});

describe('a batch of writes', () => {
  it('sends all parts of a turn in order in one call, text as one byte per character', async () => {
    await using sockets = await pair();
    const owner = new Owner();
    const batch = new WriteBatch(sockets.near, owner);
    const got = read(sockets.far, 6);
    batch.add('a\xe4');
    batch.add(Buffer.from('bc'));
    batch.add('de');
    expect(owner.flushes).toBe(0);
    expect((await got).toString('latin1')).toBe('a\xe4bcde');
    expect([owner.flushes, batch.written]).toEqual([1, 6]);
  });

  it('sends large parts intact, and reports whether it is full', async () => {
    await using sockets = await pair();
    const owner = new Owner();
    const batch = new WriteBatch(sockets.near, owner, 1024);
    const big = Buffer.alloc(32 * 1024 * 1024, 'abcdefgh');
    batch.add('head');
    expect(batch.full).toBe(false);
    batch.add(big);
    expect(batch.full).toBe(true);
    await nextTurn();
    expect(batch.full).toBe(true);
    expect(owner.writables).toBe(0);
    const got = await read(sockets.far, big.length + 4);
    expect(got.subarray(4).equals(big)).toBe(true);
    while (owner.writables === 0) {
      batch.drained();
      await nextTurn();
    }
    expect(batch.full).toBe(false);
  });

  it('keeps few objects for a turn with thousands of small parts', async () => {
    await using sockets = await pair();
    const batch = new WriteBatch(sockets.near, new Owner(), 1 << 20);
    let [sent, peak, back] = ['', 0, 0];
    for (let i = 0; i < 5000; i++) {
      batch.add(`${i} `);
      batch.addLent(Buffer.from('\xe4', 'latin1'), { recycle: () => back++ });
      sent += `${i} \xe4`;
      const held = Object.values(batch).flat();
      peak = Math.max(peak, held.length);
    }
    expect(peak).toBeLessThan(300);
    expect((await read(sockets.far, sent.length)).toString('latin1')).toBe(sent);
    expect(back).toBe(5000);
  });

  it('ends the socket after the queued data', async () => {
    await using sockets = await pair();
    const batch = new WriteBatch(sockets.near, new Owner());
    const ended = new Promise((resolve) => sockets.far.once('end', resolve));
    const got = read(sockets.far, 4);
    batch.end();
    batch.add('last');
    expect((await got).toString()).toBe('last');
    await ended;
  });

  it('discards the queued data when it is dropped', async () => {
    await using sockets = await pair();
    const owner = new Owner();
    const batch = new WriteBatch(sockets.near, owner);
    batch.add('x');
    batch.drop();
    await nextTurn();
    expect([owner.flushes, batch.written]).toEqual([0, 0]);
  });
});

describe('borrowed parts', () => {
  it('are returned once the kernel has them', async () => {
    await using sockets = await pair();
    const back: Buffer[] = [];
    const batch = new WriteBatch(sockets.near, new Owner());
    const part = Buffer.from('abc');
    batch.addLent(part, { recycle: (data) => back.push(data) });
    batch.addLent(Buffer.from('def'), {});
    batch.addLent(Buffer.from('ghi'), null);
    expect(back).toEqual([]);
    await read(sockets.far, 9);
    expect(back).toEqual([part]);
  });

  it('are kept while the socket still has bytes to send, and are returned once it has drained', async () => {
    await using sockets = await pair();
    const back: Buffer[] = [];
    const batch = new WriteBatch(sockets.near, new Owner());
    sockets.near.on('drain', () => batch.drained());
    batch.addLent(Buffer.alloc(32 * 1024 * 1024), { recycle: (data) => back.push(data) });
    await nextTurn();
    await nextTurn();
    expect(sockets.near.writableLength).toBeGreaterThan(0);
    expect(back.length).toBe(0);
    batch.addLent(Buffer.from('later'), { recycle: (data) => back.push(data) });
    const drained = new Promise((resolve) => sockets.near.once('drain', resolve));
    sockets.far.resume();
    await drained;
    expect(back.length).toBeGreaterThan(0);
  });

  it('are copied if they are small, and are returned even if the client reads nothing', async () => {
    await using sockets = await pair();
    const batch = new WriteBatch(sockets.near, new Owner());
    batch.add(Buffer.alloc(32 * 1024 * 1024, 'x'));
    await nextTurn();
    const before = sockets.near.writableLength;
    expect(before).toBeGreaterThan(0);
    let back = 0;
    let sent = '';
    for (let i = 0; i < 60; i++) {
      const text = String(i % 10).repeat(900);
      sent += `1\r\n${text}\xe4`;
      batch.add('1\r\n');
      batch.addLent(Buffer.from(text), { recycle: () => back++ });
      batch.add('\xe4');
    }
    const lent = batch.buffered - before;
    await nextTurn();
    expect([back, sockets.near.writableLength - before]).toEqual([60, lent]);
    const got = await read(sockets.far, 32 * 1024 * 1024 + sent.length);
    expect(got.subarray(32 * 1024 * 1024).toString('latin1') === sent).toBe(true);
  });

  it('are never returned once the batch is dropped', async () => {
    await using sockets = await pair();
    const back: Buffer[] = [];
    const batch = new WriteBatch(sockets.near, new Owner());
    batch.addLent(Buffer.alloc(32 * 1024 * 1024), { recycle: (data) => back.push(data) });
    await nextTurn();
    await nextTurn();
    batch.drop();
    batch.drained();
    expect(back).toEqual([]);
  });
});

it('does not reuse the shared buffer while a socket still has to send it', async () => {
  await using slow = await pair();
  await using other = await pair();
  // A corked socket keeps what it is given, as it does when the kernel's buffer is full.
  slow.near.cork();
  for (const [{ near }, letter] of [
    [slow, 'a'],
    [other, 'b'],
  ] as const) {
    const batch = new WriteBatch(near, new Owner());
    batch.add(letter);
    batch.add(Buffer.alloc(2999, letter));
  }
  expect(String(await read(other.far, 3000))).toBe('b'.repeat(3000));
  slow.near.uncork();
  expect(String(await read(slow.far, 3000))).toBe('a'.repeat(3000));
});
