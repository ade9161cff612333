// Settings of the operator for the Gateway API. Constant for the lifetime of a compiler.

import type { CompilerOptions } from '#operator/compile/options.ts';
import { easegressGatewayController } from '../resources/gateway-class.ts';
import type { InputKind, Reader } from '#operator/compile/engine/graph.ts';

export interface GatewayOptions {
  /** The namespace in which the leader creates a Service for each separate Gateway. Null if it creates none. */
  readonly servicesIn: string | null;
  /** Whether a cluster's objects are read. */
  readonly enabled?: boolean;
  /** Whether the GatewayClasses of Easegress's own controller are served too. Default: true. */
  readonly adoptsEasegress?: boolean;
  /** Files are judged as the chart would serve them: it has the class `-separate`, and such Gateways have own addresses. */
  readonly assumesChart?: boolean;
  /** An empty `allowedResponseHeaders` of ExternalAuth copies all headers, whatever the version of the CRDs. */
  readonly copiesAllAuthHeaders?: boolean;
  /**
   * The version of the cluster's CRDs, for commands that read a cluster. The operator uses the input `crdVersion`
   * instead.
   */
  readonly crdVersion?: string;
}

/** For commands that judge files without serving them. A process that serves a folder has only one address. */
export function assumingChart<T extends { readonly compiler: CompilerOptions }>(input: T): T {
  const { compiler } = input;
  if (compiler.portMode === 'fleet') return input;
  return {
    ...input,
    compiler: { ...compiler, gateways: { servicesIn: null, ...compiler.gateways, assumesChart: true } },
  };
}

/** A further controller whose GatewayClasses are served. */
export function adoptedController(options: GatewayOptions | undefined): string | null {
  return options?.adoptsEasegress === false ? null : easegressGatewayController;
}

/** Key: ''. */
export const gatewayOptions: InputKind<GatewayOptions> = {
  name: 'gateway-options',
  level: 0,
  absent: { servicesIn: null },
};

/** The internal kind of the object that sets `crdVersion`. */
export const crdVersionKind = 'GatewayApiVersion';

/** The version of the cluster's CRDs, as crd-version.ts has read it. Key: ''. */
export const crdVersion: InputKind<string> = { name: 'gateway-crd-version', level: 0, absent: '' };

/** The release of the Gateway API that the cluster has, such as `v1.7.1`. Empty if it is unknown, and for folders. */
export function crdVersionOf(read: Reader): string {
  return read.get(gatewayOptions, '').crdVersion ?? read.get(crdVersion, '');
}
