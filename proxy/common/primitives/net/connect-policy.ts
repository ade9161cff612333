// Which addresses a proxy or the operator may connect to. A name's owner controls what it resolves to, so the check
// applies only to the resolved address, at connect time. On a laptop everything is allowed. In a cluster, a tenant's
// spec must not reach the node (loopback, link-local, the metadata service).

import { BlockList, isIP } from 'node:net';
import { addressBytes } from './ip.ts';

export interface ConnectPolicy {
  /**
   * `address` is a literal from DNS or a spec. `outside` means that a tenant supplied it, or the name that resolves to
   * it, so it must not be inside the cluster.
   */
  allows(address: string, outside?: boolean): boolean;
}

export const allowAll: ConnectPolicy = { allows: () => true };

/**
 * For Kubernetes: refuses addresses that are never another machine's service, except for the given CIDRs (or
 * addresses). BlockList treats `::ffff:127.0.0.1`, in any spelling, as the IPv4 address that it reaches (RFC 4291
 * 2.5.5.2).
 */
export function clusterConnectPolicy(allowed: readonly string[] = [], refused: readonly string[] = []): ConnectPolicy {
  const allow = blockList(allowed);
  const refuse = blockList([...neverAService, ...refused]);
  return {
    allows(address) {
      return isIP(address) !== 0 && (!covers(refuse, address) || covers(allow, address));
    },
  };
}

/**
 * Extends a connect policy to keep tenant-supplied addresses out of the cluster, except for `allowed`. `inside` lists
 * the Pod and Service networks, in addition to the non-public ranges.
 */
export function tenantConnectPolicy(
  around: ConnectPolicy,
  { allowed, inside = [] }: { readonly allowed: readonly string[]; readonly inside?: readonly string[] | undefined },
): ConnectPolicy {
  const allow = blockList(allowed);
  const cluster = blockList([...neverPublic, ...inside]);
  return {
    allows(address, outside = false) {
      if (!around.allows(address)) return false;
      return !outside || !covers(cluster, address) || covers(allow, address);
    },
  };
}

/** Special-purpose addresses (RFC 6890) that clusters give to Pods and Services. */
const neverPublic = [
  '10.0.0.0/8',
  '100.64.0.0/10',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '240.0.0.0/4',
  'fc00::/7',
  'fec0::/10',
];

/** Loopback, unspecified, link-local, and IPv6 forms that carry an IPv4 address a router or kernel may act on. */
const neverAService = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '::/128',
  '::1/128',
  'fe80::/10',
  // IPv4-compatible (deprecated, RFC 4291 2.5.5.1), 6to4 (RFC 3056).
  '::/96',
  '2002::/16',
  // The metadata service of EC2 over IPv6.
  'fd00:ec2::254/128',
];

const nat64 = blockList(['64:ff9b::/96']);

/** A NAT64 address also counts as the IPv4 address in its last four bytes (RFC 6052 2.2). */
function covers(list: BlockList, address: string): boolean {
  if (isIP(address) === 4) return list.check(address, 'ipv4');
  if (list.check(address, 'ipv6')) return true;
  return nat64.check(address, 'ipv6') && list.check(addressBytes(address, 16).subarray(12).join('.'), 'ipv4');
}

function blockList(cidrs: readonly string[]): BlockList {
  const list = new BlockList();
  for (const cidr of cidrs) {
    const [address = '', prefix] = cidr.split('/');
    const family = isIP(address);
    if (family === 0) throw new Error(`not an address or CIDR: ${cidr}`);
    const bits = prefix === undefined ? (family === 4 ? 32 : 128) : Number(prefix);
    list.addSubnet(address, bits, family === 4 ? 'ipv4' : 'ipv6');
  }
  return list;
}

export interface ConnectSettings {
  readonly restrictUpstreams: boolean;
  readonly allowUpstreams: readonly string[];
  readonly refuseUpstreams?: readonly string[];
  readonly clusterNetworks?: readonly string[];
}

/** Builds the policy from a proxy's flags. */
export function connectPolicyOf(settings: ConnectSettings): ConnectPolicy {
  const { allowUpstreams: allowed, clusterNetworks: inside } = settings;
  const reachable = settings.restrictUpstreams ? clusterConnectPolicy(allowed, settings.refuseUpstreams) : allowAll;
  return tenantConnectPolicy(reachable, { allowed, inside });
}
