// The holder of a Lease, as encoded in its `holderIdentity`: the Pod, one process in it, and the address at which the
// other replicas reach that process.
//
//   4f0c…-uid_9be21c07@10.244.0.7:9443
//
// The random part stops a restarted container in the same Pod from mistaking its predecessor's lease for its own.

import { randomBytes } from 'node:crypto';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';

export interface LeaseHolder {
  /** The Pod's uid, or a substitute outside a Pod. */
  readonly uid: string;
  /** `host:port`; `` = it cannot be reached. */
  readonly address: string;
}

/** Returns a different identity on each call. */
export function newHolderIdentity({ uid, address }: LeaseHolder): string {
  return `${uid}_${randomBytes(4).toString('hex')}@${address}`;
}

/** Returns null if the identity does not belong to one of our operators. */
export function readHolder(identity: string): LeaseHolder | null {
  const [, uid = '', address = ''] = /^([^@]+)_[0-9a-f]{8}@([^@]*)$/.exec(identity) ?? [];
  return uid === '' ? null : { uid, address };
}

/** Strips the port and any IPv6 brackets. */
export function hostOf(address: string): string {
  return unbracketed(address.replace(/:\d+$/, ''));
}
