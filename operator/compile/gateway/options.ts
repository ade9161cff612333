// Settings of the operator for the Gateway API. Constant for the lifetime of a compiler.

import type { InputKind } from '../graph.ts';

export interface GatewayOptions {
  /** The namespace in which the leader creates a Service for each separate Gateway. Null if it creates none. */
  readonly servicesIn: string | null;
}

/** Key: ''. */
export const gatewayOptions: InputKind<GatewayOptions> = {
  name: 'gateway-options',
  level: 0,
  absent: { servicesIn: null },
};
