// The `ipFilter` of a server, rule or path, with the semantics of Easegress 2.11. If there is an allow list, addresses
// outside it are denied regardless of the default.

import { CidrSet, ipVersion } from '#proxy/common/primitives/net/ip.ts';
import type { IpFilterContent } from '#proxy/common/contract/units/units.ts';
import { buildAt } from '../build-error.ts';

export class IpFilter {
  private readonly allowByDefault: boolean;
  private readonly allowed: CidrSet;
  private readonly blocked: CidrSet;

  constructor(allowByDefault: boolean, allowed: CidrSet, blocked: CidrSet) {
    this.allowByDefault = allowByDefault;
    this.allowed = allowed;
    this.blocked = blocked;
  }

  allows(address: string): boolean {
    if (ipVersion(address) === 0) return this.allowByDefault;
    const allowed = this.allowed.has(address);
    if (this.allowed.size > 0 && !allowed) return false;
    const blocked = this.blocked.has(address);
    return allowed === blocked ? this.allowByDefault : allowed;
  }
}

export function compileIpFilter(unit: string, path: string, content: IpFilterContent | null): IpFilter | null {
  if (content === null) return null;
  const allowed = buildAt(unit, `${path}.allowIPs`, () => new CidrSet(content.allowIPs));
  const blocked = buildAt(unit, `${path}.blockIPs`, () => new CidrSet(content.blockIPs));
  return new IpFilter(!content.blockByDefault, allowed, blocked);
}
