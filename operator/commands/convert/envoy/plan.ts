// The plan of `convert envoy-gateway`: the Gateways to move, and the converted policies and Backends. objects.ts writes it out.

import type { ObjectKey, RawObject } from '#operator/resources/object.ts';
import type { Converted } from './sections.ts';
import type { Attachment } from './targets.ts';

export const envoyGroup = 'gateway.envoyproxy.io';

export type Report = (severity: 'error' | 'warning', object: RawObject, text: string) => void;

export interface Plan {
  readonly objects: readonly RawObject[];
  /** The Gateways to move to this controller. */
  readonly gateways: readonly RawObject[];
  readonly className: string;
  /** The attachments that take effect. */
  readonly attachments: readonly Attachment[];
  /** The attachments that an older policy overrides. */
  readonly overridden: readonly Attachment[];
  readonly backends: readonly Converted[];
  readonly report: Report;
}

export function apiKindOf({ kind }: ObjectKey): string {
  return kind.replace(`.${envoyGroup}`, '');
}
