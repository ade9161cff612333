// The rows of docs/limits.md about the Gateway API and Knative's routes.

import { mostSetListeners } from '#operator/compile/gateway/listener-sets.ts';
import { mostRoutePaths } from '#operator/compile/gateway/routes.ts';
import { mostPerNamespace, podPorts } from '#operator/gateways/port-ledger.ts';
import { knativeBounds } from '#operator/knative/routes.ts';

const count = (value: number): string => value.toLocaleString('en-US');

export const gatewayRows = [
  [
    'ports of Gateways with [their own address](gateway-addresses.md#ports-on-the-proxies): all; of one namespace',
    [podPorts.last - podPorts.first + 1, mostPerNamespace].map(count).join('; '),
    'none',
    '`Programmed=False` with `NoResources`; `easegress_operator_gateway_ports`',
  ],
  [
    'listeners in the ListenerSets of one Gateway',
    count(mostSetListeners),
    'none',
    '`TooManyListeners` for those of the youngest',
  ],
  [
    'combinations of match, backend and listener in an HTTPRoute or GRPCRoute',
    count(mostRoutePaths),
    'none',
    '`InvalidField`: its matches answer 503',
  ],
  [
    'hosts, splits, and paths with `rewriteHost` of a Knative Ingress',
    [knativeBounds.hosts, knativeBounds.splits, knativeBounds.rewrites].map(count).join('; '),
    'none',
    'its hosts answer 503, and it is not ready',
  ],
] as const;
