import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { auditNode } from './node-releases.ts';

const releases = JSON.stringify([
  { version: 'v27.1.0', security: true },
  { version: 'v26.15.1', security: false },
  { version: 'v26.15.0', security: true },
  { version: 'v26.13.1', security: true },
  { version: 'v26.9.0', security: true },
]);

it.each([
  ['26.9.0', 200, releases, 'failed', 'lacks the security fixes of 26.15.0, 26.13.1; run npm run update-node'],
  ['26.15.0', 200, releases, 'passed', 'has all security releases'],
  ['26.16.0', 200, releases, 'unchecked', 'does not list this version'],
  ['26.15.1', 503, '', 'unchecked', 'responded with 503'],
  ['26.15.1', 200, '{}', 'unchecked', 'is not a list of releases'],
  ['26.15.1', 200, '<html>', 'unchecked', 'was not checked'],
  ['26.15.1', 0, '', 'unchecked', 'was not checked'],
])('judges Node %s by a mirror that responds with %i (case %#)', async (...row) => {
  const [pinned, status, body, outcome, text] = row;
  await using mirror = createServer((request, response) => {
    if (status === 0) request.socket.destroy();
    else response.writeHead(request.url === '/dist/index.json' ? status : 404, { connection: 'close' }).end(body);
  });
  await listen(mirror);
  const url = `http://127.0.0.1:${(mirror.address() as AddressInfo).port}/dist/`;
  expect(await auditNode(pinned, url)).toEqual({ outcome, text: expect.stringContaining(text) });
});
