// The open ACME challenges of a data thread. Listeners answer them before they route a request.

import { acmePrefix, type ChallengeContent } from '#proxy/common/contract/units/challenge-unit.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { validationCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';
import type { Staged } from './staged.ts';

export class Challenges {
  private readonly byUnit = new Map<string, ChallengeContent>();
  /** Thousands of hosts may wait for a certificate, and each has a challenge meanwhile. */
  private readonly byHost: Record<ChallengeContent['type'], Map<string, Set<ChallengeContent>>> = {
    'http-01': new Map(),
    'tls-alpn-01': new Map(),
  };
  /** Created on first use, because the CA's validation only reaches a few threads. */
  private readonly certificates = new WeakMap<ChallengeContent, ServedCertificate>();

  get hasTlsChallenge(): boolean {
    return this.byHost['tls-alpn-01'].size > 0;
  }

  prepare({ name, content }: Unit<'challenge'>): Staged {
    const commit = (): void => {
      this.remove(name);
      this.byUnit.set(name, content);
      this.byHost[content.type].getOrInsertComputed(content.host, () => new Set()).add(content);
    };
    return { commit, discard: () => undefined };
  }

  remove(name: string): void {
    const content = this.byUnit.get(name);
    if (content === undefined) return;
    this.byUnit.delete(name);
    const ofHost = this.byHost[content.type].get(content.host);
    ofHost?.delete(content);
    if (ofHost?.size === 0) this.byHost[content.type].delete(content.host);
  }

  /** The response body for an HTTP-01 challenge. `gateway` names the Gateway that owns the listener, if any. */
  answerOf(gateway: string, host: string, target: string): string | null {
    const isAsked = ({ token }: ChallengeContent): boolean => target === acmePrefix + token;
    return this.of('http-01', gateway, host).find(isAsked)?.keyAuthorization ?? null;
  }

  certificateOf(gateway: string, host: string): ServedCertificate | null {
    const [challenge] = this.of('tls-alpn-01', gateway, host);
    if (challenge === undefined) return null;
    return this.certificates.getOrInsertComputed(challenge, () => {
      const pair = validationCertificate(host, challenge.keyAuthorization, Date.now());
      return { name: `challenge ${host}`, content: { ...pair, names: [host], notBefore: 0, notAfter: 0 } };
    });
  }

  private of(type: ChallengeContent['type'], gateway: string, host: string): ChallengeContent[] {
    return [...(this.byHost[type].get(host) ?? [])].filter((one) => one.gateway === gateway);
  }
}
