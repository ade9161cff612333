// The plan of `convert envoy-gateway`: the Gateways to move, and the converted policies and Backends. objects.ts writes it out.

import type { ObjectKey, RawObject } from '#operator/resources/object.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { Converted } from './sections.ts';
import type { Attachment } from './targets.ts';

export const envoyGroup = 'gateway.envoyproxy.io';

export type Report = (severity: 'error' | 'warning', object: RawObject, text: string) => void;

/** How a Gateway is published. */
export interface Exposure {
  /** An entry of `gatewayAPI.fleets` in the chart's values. */
  readonly fleet?: { readonly name: string; readonly service?: Mapping; readonly proxy?: Mapping };
  /** The annotations and labels for the Gateway's `spec.infrastructure`. */
  readonly marks: Mapping;
  readonly address?: string | undefined;
  /** Envoy Gateway's default `externalTrafficPolicy` is Local, so address lists see the client and not a node. */
  readonly keepsAddresses: boolean;
  readonly isClosed: boolean;
}

export interface Plan {
  readonly objects: readonly RawObject[];
  /** The Gateways to move to this controller. */
  readonly gateways: readonly RawObject[];
  /** Has an entry for each of `gateways`. */
  readonly exposures: ReadonlyMap<RawObject, Exposure>;
  readonly className: string;
  /** The attachments that take effect. */
  readonly attachments: readonly Attachment[];
  /** The attachments that an older policy overrides. */
  readonly overridden: readonly Attachment[];
  readonly backends: readonly Converted[];
  readonly routeFilters: readonly Converted[];
  readonly report: Report;
}

export function apiKindOf({ kind }: ObjectKey): string {
  return kind.replace(`.${envoyGroup}`, '');
}
