// A partner's server, whose name keeps moving to other addresses. A pool calls it, and so does the authorization of the API.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { startDnsServer } from '#test/support/servers/dns-server.ts';
import { type Activities, changeSeconds, within } from './activities.ts';
import { balance, type Proxies } from './proxy-client.ts';
import { hosts, partnerName } from './shop.ts';

/** docs/operations/company-network.md: a proxy uses a DNS answer for this long. */
const answerSeconds = 10;
const addressOf = (move: number): string => `127.0.1.${1 + (move % 200)}`;
const zone = { [partnerName]: [addressOf(0)] };

/** Replaces the DNS server of the run's namespaces. Call before the gateway starts. */
export function startDns(dir: string): Promise<AsyncDisposable> {
  const file = path.join(dir, 'resolv.conf');
  writeFileSync(file, 'nameserver 127.0.0.1\n');
  execFileSync('mount', ['--bind', file, '/etc/resolv.conf']);
  return startDnsServer('127.0.0.1', zone);
}

export function runPartner(activities: Activities, proxies: Proxies): Promise<void>[] {
  // The server responds with the address that was called.
  const url = `http://${hosts.partner}/`;
  return [
    activities.repeat('requests to a name that moves', 1, (round) => balance(proxies, round).ask(url)),
    activities.repeat('moves of that name, followed in time', 43, async (move) => {
      zone[partnerName] = [addressOf(move)];
      await within(answerSeconds + changeSeconds, 'both proxies call the new address', async () => {
        const replies = await Promise.all(proxies.map((proxy) => proxy.ask(url)));
        return replies.every(({ text }) => text === addressOf(move));
      });
    }),
  ];
}
