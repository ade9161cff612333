// Easegress documents that are not objects here: kinds that this gateway handles differently, filters outside a
// pipeline, and the server configuration. Each gets a sentence that says what to use instead.

import type { DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';

export interface Counterpart {
  /** ForeignKind is a warning: nothing is lost without the document. */
  readonly code: Extract<DiagnosticCode, 'ForeignKind' | 'UnknownKind'>;
  readonly message: string;
}

/** What the gateway does without such an object. */
const needless: Readonly<Record<string, string>> = {
  IngressController: 'Ingresses are served without it, and `--ingress-ports` and `--ingress-class` take its settings',
  GatewayController:
    'Gateways are served without it; a cluster needs `gatewayAPI.enabled` in the chart, and `gatewayAPI.easegressClasses` for the GatewayClass of Easegress',
  StatusSyncController:
    '`easegress status` shows the status of objects without it, and `easegress top` their statistics',
  RawConfigTrafficController: 'objects are served without it',
  TrafficController: 'objects are served without it',
  EaseMonitorMetrics:
    'proxies have their metrics at `/metrics`, for Prometheus, and `--easegress-metrics` adds the names of Easegress',
};

const customData =
  'put the data into a ConfigMap, and name it in `data` of the `HeaderLookup` filter; for a gateway with `--api-addr`, `easegress apply` stores the document';

/** Advice on what to use instead, by Easegress kind. */
const replaced: Readonly<Record<string, string>> = {
  GRPCServer: 'use an HTTPServer, which also serves gRPC, and a `Proxy` with `h2c://` servers',
  FaaSController:
    'write each of its functions as a FunctionSpec with `runtime: knative` or `container`, which needs no controller and is also selected by `X-FaaS-Func-Name`',
  MeshController: 'list the services in a ServiceMesh, which needs no controller',
  CustomDataKind: customData,
  CustomData: customData,
  HTTPPipeline: 'this kind is from Easegress 1; write it as a Pipeline',
  WebSocketServer: 'use an HTTPServer and a `Proxy`, which carry WebSockets',
  FilterSpec: 'write it as a Filter, and name it in `filterRef` of a Pipeline',
};

/** Advice on a kind of Easegress that this gateway lacks. Null if Easegress has no such kind either. */
export function easegressKind(kind: string): Counterpart | null {
  if (Object.hasOwn(needless, kind)) {
    return { code: 'ForeignKind', message: `Easegress's \`${kind}\` is not needed here: ${needless[kind]}` };
  }
  const instead = Object.hasOwn(replaced, kind) ? replaced[kind] : undefined;
  if (instead !== undefined) {
    return { code: 'UnknownKind', message: `Easegress's \`${kind}\` is not supported; ${instead}` };
  }
  if (kind === 'Function') {
    return {
      code: 'UnknownKind',
      message: '`Function` is the filter that calls a function; did you mean `FunctionSpec`?',
    };
  }
  if (!filterSchemas.has(kind)) return null;
  const message = `\`${kind}\` is a kind of filter, not of object; put it into \`filters\` of a Pipeline`;
  return { code: 'UnknownKind', message };
}

const serverSettings = ['cluster-name', 'cluster-role', 'api-addr', 'home-dir', 'initial-object-config-files'];

/** The file that `easegress-server` takes with `--config-file`. */
export function isServerConfiguration(document: Readonly<Record<string, unknown>>): boolean {
  return serverSettings.some((setting) => Object.hasOwn(document, setting));
}
