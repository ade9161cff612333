// The rows of docs/limits.md about the Gateway API.

import { mostRoutePaths } from '#operator/compile/gateway/routes.ts';
import { mostPerNamespace, podPorts } from '#operator/gateways/port-ledger.ts';

const count = (value: number): string => value.toLocaleString('en-US');

export const gatewayRows = [
  [
    'ports of Gateways with [their own address](gateway-addresses.md#ports-on-the-proxies): all; of one namespace',
    [podPorts.last - podPorts.first + 1, mostPerNamespace].map(count).join('; '),
    'none',
    '`Programmed=False` with `NoResources`; `easegress_operator_gateway_ports`',
  ],
  [
    'combinations of match, backend and listener in an HTTPRoute or GRPCRoute',
    count(mostRoutePaths),
    'none',
    '`InvalidField`: its matches answer 503',
  ],
] as const;
