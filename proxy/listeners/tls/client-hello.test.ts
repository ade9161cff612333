import { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { maxClientHelloBytes, offerIn, protocolsIn, serverNameIn } from './client-hello.ts';

async function helloFor(servername: string): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const socket = new Duplex({ read() {}, write: (data: Buffer) => resolve(Buffer.from(data)) });
  const client = connect({ socket, servername, ALPNProtocols: ['h2', 'postgresql'] });
  return promise.finally(() => client.destroy());
}

function record(fragment: Buffer): Buffer {
  return Buffer.concat([Buffer.of(22, 3, 1, fragment.length >> 8, fragment.length & 255), fragment]);
}

const hello = await helloFor('Shop.Test.');
const runs = { numRuns: 2000 };

describe('the server name of a ClientHello', () => {
  it('is found however the message is split into records, once all have arrived', async () => {
    const message = hello.subarray(5);
    const property = fc.property(fc.array(fc.nat(message.length - 1)), fc.nat(), (cuts, part) => {
      const starts = [0, ...cuts.toSorted((a, b) => a - b)];
      const data = Buffer.concat(starts.map((start, at) => record(message.subarray(start, starts[at + 1]))));
      expect(serverNameIn(data)).toBe('shop.test');
      expect(protocolsIn(data)).toEqual(['h2', 'postgresql']);
      expect(serverNameIn(data.subarray(0, part % data.length))).toBeNull();
    });
    await fc.assert(property, runs);
  });

  it('is empty without SNI, for other protocols, and for endless records', async () => {
    const endless = Buffer.alloc(1000, record(Buffer.of()));
    expect([await helloFor(''), Buffer.from('G'), endless].map(serverNameIn)).toEqual(['', '', '']);
  });

  it('is decided within the size limit, however the message is corrupted', async () => {
    const property = fc.property(fc.array(fc.tuple(fc.nat(250), fc.nat(255))), (changes) => {
      const data = Buffer.concat([hello, Buffer.alloc(maxClientHelloBytes, 22)]);
      for (const [at, value] of changes) data[at] = value;
      expect(serverNameIn(data)).toMatch(/^[\w.-]*$/);
      expect(protocolsIn(data).join('').length).toBeLessThan(maxClientHelloBytes);
      expect(offerIn(data).suites.length).toBeLessThan(maxClientHelloBytes);
    });
    await fc.assert(property, runs);
  });
});
