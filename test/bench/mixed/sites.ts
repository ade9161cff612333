// The hosts of the row `mixed`. All gateways serve the same ones, each in its own configuration language.

import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { makeCertificate } from '../compare/certificates.ts';
import type { CertificateFiles } from '../peers/peer.ts';

/** What a host asks for beyond proxying. `guarded` is an address list and a rate limit, which both admit all clients. */
export type Extra = 'none' | 'timeout' | 'cors' | 'rewrite' | 'guarded';

export interface Site {
  readonly name: string;
  readonly team: string;
  readonly host: string;
  readonly certificate: CertificateFiles;
  readonly extra: Extra;
  readonly routes: readonly Route[];
}

export interface Route {
  readonly service: string;
  /** A prefix. With the extra `rewrite`, it is a regular expression whose second group becomes the path. */
  readonly path: string;
  /** Addresses that hack/cluster/pod-network.sh gives to this machine. */
  readonly pods: readonly string[];
}

export const allowedNetwork = { address: '127.0.0.0', bits: 8, cidr: '127.0.0.0/8' };
export const allowedRate = 100_000;
export const hsts = { seconds: 31_536_000, value: 'max-age=31536000; includeSubDomains' };

const sitesPerTeam = 15;
const extras: Readonly<Record<number, Extra>> = { 1: 'timeout', 4: 'cors', 7: 'rewrite', 10: 'guarded' };

/** The hosts of a team have copies of one wildcard certificate. The teams take turns in the list. */
export function makeSites(dir: string, teamCount: number): Site[] {
  const teams = Array.from({ length: teamCount }, (_, index) => {
    const [team, keyType] = [`team${index}`, index % 2 === 0 ? 'rsa' : 'ecdsa'] as const;
    return { team, certificate: makeCertificate(mkdtempSync(path.join(dir, team)), keyType, `*.${team}.test`) };
  });
  const owners = Array.from({ length: sitesPerTeam }, () => teams).flat();
  return owners.map(({ team, certificate }, index) => {
    const [name, extra] = [`app${index}`, extras[index % 12] ?? 'none'];
    const paths = extra === 'rewrite' ? ['/api(/|$)(.*)', '/()(.*)'] : ['/api', '/'];
    const routes = paths.map((match, route) => ({
      service: `${name}-${route}`,
      path: match,
      pods: [0, 1].map((pod) => podAddress(4 * index + 2 * route + pod)),
    }));
    return { name, team, host: `${name}.${team}.test`, certificate, extra, routes };
  });
}

const podAddress = (index: number): string => `10.77.${Math.floor(index / 250)}.${1 + (index % 250)}`;
