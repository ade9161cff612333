// Compiles the ACME certificates that an Ingress, Gateway or HTTPServer asks for. Each DNS name gets a certificate
// unit, a `WantedCertificate` that the renewer orders, and a challenge unit while the CA validates it.

import { type Diagnostic, diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ChallengeContent } from '#proxy/common/contract/units/challenge-unit.ts';
import { type Output, type Source, digest, emit, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type InputKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import type { AutoCertificates, AutoCertRequest } from '#operator/compile/hooks.ts';
import { noCertificate, secretPair } from '#operator/compile/listeners/secret-pairs.ts';
import { isStrict, mayAnswerFor } from '#operator/compile/tenancy/hosts.ts';
import { keyOf, titleOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { about } from '#operator/compile/tenancy/references.ts';
import { unitName, autoCertUnit } from '#proxy/common/contract/units/names.ts';
import { type ManagerSpec, isCertifiable } from '../resources/manager.ts';
import { managerCell, managerFor, sharedManager } from './managers.ts';

export type ChallengeType = ChallengeContent['type'] | 'dns-01';

/** A certificate to keep valid. */
export interface WantedCertificate {
  readonly id: string;
  /** The object key of the AutoCertManager. */
  readonly manager: string;
  readonly name: string;
  /** In order of preference. */
  readonly challenges: readonly ChallengeType[];
  /** The Gateway whose listeners answer the challenge; `` for the shared ports. */
  readonly gateway: string;
  /** The group of proxies that gets the challenge unit. */
  readonly audience: string;
}

// Compiler inputs that inventory.ts derives from the stored records. Their keys are `<kind>//<certificate ID>`. The
// certificate itself arrives as a Secret, so that debug pages redact its private key.

/** The challenge that proxies must answer. */
export type PendingChallenge = Pick<ChallengeContent, 'type' | 'token' | 'keyAuthorization'>;
export const challengeKind = 'AutoCertProgress';
export const pendingChallenges: InputKind<PendingChallenge | null> = {
  name: 'auto-cert-progress',
  level: 0,
  absent: null,
};
/** The last error and the next attempt. */
export const problemKind = 'AutoCertProblem';
export const problems: InputKind<Mapping | null> = { name: 'auto-cert-problem', level: 0, absent: null };

export const wantedPrefix = 'acme/';
export const maxNamesPerObject = 1000;

/**
 * Publishes a wanted certificate as a fact, and emits its challenge. Key: `wantedPrefix` and the JSON of a
 * WantedCertificate.
 */
const wantedCell: CellKind<Output> = {
  name: 'auto-cert-wanted',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const facts = JSON.parse(key.slice(wantedPrefix.length)) as WantedCertificate;
    const { id, manager, name: host, gateway, audience } = facts;
    const challenge = read.get(pendingChallenges, `${challengeKind}//${id}`);
    if (challenge === null) return { units: [], diagnostics: [], facts };
    const [kind = '', namespace = '', name = ''] = manager.split('/');
    const source = { origin: { kind, namespace, name }, inputs: digest(challenge) };
    return {
      units: [emit('challenge', unitName('challenge', id), { ...challenge, host, gateway, audience }, [source])],
      diagnostics: [],
      facts,
    };
  },
};

interface CertificateUse {
  /** The name of the unit. */
  readonly unit: string;
  readonly source: Source;
  readonly hosts: readonly string[];
  /** The first of these certificates that has been issued is served. */
  readonly ids: readonly string[];
}

/** A cell of its own, so that a new certificate does not recompile its object. Key: the JSON of a CertificateUse. */
const unitCell: CellKind<Output> = {
  name: 'auto-cert-unit',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const { unit, source, hosts, ids } = JSON.parse(key) as CertificateUse;
    const stored = ids.map((id) => secretPair(read, `/acme-${id}`)).find((each) => 'pair' in each);
    const content = stored === undefined ? noCertificate : { ...stored.pair, names: [...hosts] };
    return { units: [emit('certificate', unit, content, [source])], diagnostics: [] };
  },
};

export function certificatesFor(read: Reader, request: AutoCertRequest): AutoCertificates {
  const { source, path, prefix } = request;
  const manager = managerFor(read, request);
  if ('code' in manager) return { certificates: [], diagnostics: [manager] };
  const diagnostics: Diagnostic[] = [];
  const refuse = (message: string, host = ''): [] => {
    const code = request.aliases?.has(host) === true ? 'CertificateNotIssued' : 'AutoCertUnavailable';
    diagnostics.push(diagnostic(code, source.origin, path, message));
    return [];
  };
  if (read.get(managerCell, keyOf(manager)).facts === undefined) {
    const message = `${titleOf(manager)} has errors, so nothing is ordered or renewed; correct them`;
    diagnostics.push(diagnostic('CertificateNotIssued', source.origin, path, about(keyOf(manager), message)));
  }
  const names = hostsByCertificate(read, request, manager, refuse);
  const certificates = [...names].slice(0, maxNamesPerObject).flatMap(([name, hosts]) => {
    const challenges = challengesOf(manager.spec, name);
    const candidate = { manager, name, challenges, hosts };
    const obstacle = findObstacle(read, request, candidate);
    if (obstacle !== null) return refuse(`${name} ${obstacle}`, hosts[0]);
    const wanted = wantedOf(request, candidate);
    const { id } = wanted;
    read.hold(wantedCell, wantedPrefix + JSON.stringify(wanted));
    const problem = read.get(problems, `${problemKind}//${id}`)?.['message'];
    if (typeof problem === 'string')
      diagnostics.push(
        diagnostic('CertificateNotIssued', source.origin, path, {
          message: `${name}: ${problem}`,
          facts: { host: name },
        }),
      );
    const unit = autoCertUnit(prefix, name);
    const ids = manager === sharedManager(read) ? [id] : [id, ...sharedCertificateId(read, request, hosts)];
    read.hold(unitCell, JSON.stringify({ unit, source, hosts, ids } satisfies CertificateUse));
    return [unit];
  });
  if (names.size > maxNamesPerObject)
    refuse(
      `the object has ${names.size} names, but only ${maxNamesPerObject} get certificates; split it`,
      [...names.values()][maxNamesPerObject]?.[0],
    );
  if (names.size + diagnostics.length === 0)
    refuse('the object has no host to get a certificate for; give its rules a `host`');
  return { certificates, diagnostics };
}

type Manager = TypedObject<'AutoCertManager'>;

/** The hosts of the object, by the name of the certificate that serves them. */
function hostsByCertificate(
  read: Reader,
  request: AutoCertRequest,
  manager: Manager,
  refuse: (message: string, host: string) => void,
): Map<string, string[]> {
  const listed = domainsByName(manager.spec);
  const isOwn = !isStrict(read) || manager.namespace === request.source.origin.namespace;
  const names = new Map<string, string[]>();
  for (const host of new Set([
    ...request.hosts,
    ...(request.aliases ?? []),
    ...(request.takesDomains === true && isOwn ? listed.keys() : []),
  ])) {
    const name =
      listed.size === 0 ? host : [host, `*${host.slice(host.indexOf('.'))}`].find((each) => listed.has(each));
    if (name !== undefined) names.getOrInsertComputed(name, () => []).push(host);
    // As in Easegress, the other hosts of an HTTPServer may have certificates of their own.
    else if (request.takesDomains !== true || !isOwn)
      refuse(`${host} is not among the \`domains\` of ${titleOf(manager)}; add it there`, host);
  }
  return names;
}

const knownDomains = new WeakMap<ManagerSpec, Map<string, ManagerSpec['domains'][number][]>>();

/** The manager's `domains` by name. Cached, because there is one lookup for every host. */
function domainsByName(spec: ManagerSpec) {
  return knownDomains.getOrInsertComputed(spec, () => Map.groupBy(spec.domains, ({ name }) => name));
}

function challengesOf(spec: ManagerSpec, name: string): ChallengeType[] {
  if (
    spec.enableDNS01 &&
    domainsByName(spec)
      .get(name)
      ?.some((each) => each.dnsProvider !== undefined) === true
  )
    return ['dns-01'];
  if (name.startsWith('*')) return [];
  return [
    ...(spec.enableHTTP01 ? (['http-01'] as const) : []),
    ...(spec.enableTLSALPN01 ? (['tls-alpn-01'] as const) : []),
  ];
}

interface Candidate extends Pick<WantedCertificate, 'name' | 'challenges'> {
  readonly manager: Manager;
  readonly hosts: readonly string[];
}

function wantedOf({ gateway }: AutoCertRequest, { manager, name, challenges }: Candidate): WantedCertificate {
  // A Gateway with its own address must prove that the name leads to it, and not to another tenant.
  const { name: scope = '', audience = 'default' } = challenges[0] === 'dns-01' ? {} : (gateway ?? {});
  const id = digest([keyOf(manager), name, scope]);
  return { id, manager: keyOf(manager), name, challenges, gateway: scope, audience };
}

/**
 * The ID of the certificate that the operator's shared manager would hold for these hosts, if any. When a namespace
 * creates its own manager, that certificate is served until the new manager has obtained one.
 */
function sharedCertificateId(read: Reader, request: AutoCertRequest, hosts: readonly string[]): string[] {
  const manager = sharedManager(read);
  if (manager === null) return [];
  const { takesDomains: _domains, aliases: _aliases, ...rest } = request;
  const [[name, served] = ['', []]] = hostsByCertificate(read, { ...rest, hosts }, manager, () => undefined);
  const candidate = { manager, name, challenges: challengesOf(manager.spec, name), hosts };
  if (served.length < hosts.length || findObstacle(read, request, candidate) !== null) return [];
  return [wantedOf(request, candidate).id];
}

/** Why the object does not get the certificate; null if it does. */
function findObstacle(
  read: Reader,
  { source, gateway }: AutoCertRequest,
  { manager, name, challenges, hosts }: Candidate,
): string | null {
  const { namespace } = source.origin;
  if (!isCertifiable(name)) return 'is no name that a CA certifies; use a full DNS name';
  if (challenges.length === 0) {
    const remedy = name.startsWith('*') ? 'a wildcard needs an entry of `domains` with a `dnsProvider`' : 'enable one';
    return `has no challenge in ${titleOf(manager)}; ${remedy}`;
  }
  if (!isStrict(read)) return null;
  const isByDns = challenges[0] === 'dns-01';
  if (gateway !== undefined) {
    const isForeign = isByDns && manager.namespace !== namespace;
    return isForeign
      ? `is proved by DNS, which needs a manager in namespace ${namespace} for a Gateway with its own address`
      : null;
  }
  return hosts.every((host) => mayAnswerFor(read, namespace, host))
    ? null
    : 'belongs to another namespace; ask for the certificate there';
}
