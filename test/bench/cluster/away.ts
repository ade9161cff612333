// The API server is down for a minute. Clients notice nothing, changes arrive again once it is back, and nothing that
// is already written is written again.

import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeptConnection } from '#test/support/clients/answers.ts';
import { Gateway, untilBody, type Bench } from './gateway.ts';
import { SteadyClient } from './steady.ts';
import { atMost, exactly, shown, type Outcome } from './verdict.ts';
import { otherAddress } from './world.ts';

export async function away(bench: Bench): Promise<Outcome> {
  const { world, server, auditLog, short } = bench;
  await world.grow(1000);
  await using gateway = await Gateway.create(bench, 2, ['--publish-status-address', '203.0.113.10']);
  await gateway.cluster.startOperator(2);
  await gateway.start();
  await sleep(15_000);
  const seconds = short ? 10 : 60;
  const hosts = Array.from({ length: 50 }, (_, n) => world.plain(n).host);
  await using client = new SteadyClient(gateway.port, hosts);
  await server.restart(() => sleep(seconds * 1000));
  const before = (await writesOfOthers(auditLog)).length;
  const back = performance.now();
  const app = world.plain(100);
  await world.lead(app, 'other');
  await using connection = new KeptConnection(gateway.port);
  await untilBody(connection, app.host, `200 ${otherAddress}`);
  const recovered = performance.now() - back;
  await sleep(30_000);
  await client.end();
  const found = (await writesOfOthers(auditLog)).slice(before);
  const title = `API server away for ${seconds} s`;
  return {
    verdicts: [
      exactly(`${title}: requests that failed`, 0, client.failed),
      atMost(`${title}: writes in the 30 s after, but those of Leases`, 10, found.length),
    ],
    measurements: [
      { what: `${title}: requests sent`, value: String(client.sent) },
      { what: `${title}: a change arrives again after`, value: shown(recovered / 1000, ' s') },
      { what: `${title}: what was written after`, value: [...new Set(found)].join(', ') || 'nothing' },
    ],
  };
}

/**
 * What operators wrote, as `verb resource/subresource`. Leases are left out, because they are written every other
 * second.
 */
async function writesOfOthers(auditLog: string): Promise<string[]> {
  const text = await readFile(auditLog, 'utf8');
  return text.split('\n').flatMap((line) => {
    if (!line.includes('easegress-operator') || line.includes('"resource":"leases"')) return [];
    const { verb, user, objectRef } = JSON.parse(line) as AuditLine;
    if (!user.username.endsWith(':easegress-operator') || objectRef.resource === 'tokenreviews') return [];
    return [`${verb} ${objectRef.resource}${objectRef.subresource === undefined ? '' : `/${objectRef.subresource}`}`];
  });
}

interface AuditLine {
  readonly verb: string;
  readonly user: { readonly username: string };
  readonly objectRef: { readonly resource: string; readonly subresource?: string };
}
