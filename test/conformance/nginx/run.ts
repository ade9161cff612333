// Sends the same requests to nginx and to the gateway.

import { compare, type Probe } from '../compare.ts';
import type { Suite } from '../suite.ts';
import { differences } from './differences.ts';
import { outcomeOf, startBackend } from './exchange.ts';
import { type Ports, startGateways } from './gateways.ts';
import { sitesWith } from './sites.ts';
import { startWireBackend, wireSite } from './wire.ts';
import { wireCases } from './wire-cases.ts';

export const nginx: Suite = {
  name: 'nginx',
  async run({ only }) {
    await using stack = new AsyncDisposableStack();
    const wire = stack.use(await startWireBackend());
    const services: Record<string, number> = { wire: wire.port };
    for (const name of ['app', 'other', 'errors', 'auth']) services[name] = stack.use(await startBackend(name)).port;
    const isSelected = ({ host }: { readonly host: string }): boolean => host === (only ?? host);
    const sites = [...sitesWith(`http://127.0.0.1:${services['auth']}/check`), wireSite].filter(isSelected);
    const gateways = stack.use(await startGateways(sites, { services, usesForwardedHeaders: false }));
    const probes = [
      ...sites.flatMap(({ host, requests }) =>
        requests.map((name): Probe<Ports> => ({ host, name, send: (ports) => outcomeOf(ports, host, name) })),
      ),
      ...wireCases.map((one): Probe<Ports> => ({
        host: wireSite.host,
        name: one.name,
        send: (ports) => wire.outcomeOf(ports, one),
      })),
    ];
    return await compare(probes.filter(isSelected), gateways, { differences, isWhole: only === undefined });
  },
};
