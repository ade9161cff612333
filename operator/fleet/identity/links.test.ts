import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { listen } from '#test/support/ports.ts';
import { validity } from './authority.ts';
import { linksAfter, linksBelongTo } from './links.ts';

const hour = validity(3_600_000);

it('lets clients that have missed up to eight rotations verify a server', async () => {
  let issuing = createAuthority('test', hour);
  const authorities = [issuing];
  let links = '';
  for (let turn = 0; turn < 9; turn++) {
    const next = createAuthority('test', hour);
    links = linksAfter(issuing, next, links);
    authorities.push((issuing = next));
  }
  const { certificate, key } = issueServer(issuing, 'test', ['127.0.0.1'], hour);
  await using server = createServer({ cert: certificate + links, key }, (socket) => socket.on('error', () => {}).end());
  await listen(server);
  const verified: boolean[] = [];
  for (const { certificate: ca } of [...authorities, createAuthority('test', hour)]) {
    const socket = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, ca });
    verified.push(await once(socket, 'secureConnect').then(Boolean, () => false));
    socket.destroy();
  }
  expect(verified).toEqual([false, ...Array.from({ length: 9 }, () => true), false]);
  expect(authorities.filter((one) => linksBelongTo(links, one))).toEqual([issuing]);
});
