// Signs test tokens. A shared secret is used as it is. Each public key and each key set gets a key pair of its own, so a
// token for one issuer is still refused where another one is expected.

import { exportJWK, generateKeyPair, type JWK, SignJWT } from 'jose';
import type { AnyUnit, PipelineContent } from '#proxy/common/contract/units/units.ts';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { isElsewhere, sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { Test } from './format.ts';

type Filter = PipelineContent['filters'][number];

interface Signer {
  readonly alg: string;
  readonly key: Parameters<SignJWT['sign']>[0];
  readonly jwk?: JWK;
}

interface Verifier {
  readonly signer: Signer;
  readonly names: readonly string[];
  readonly spec: Mapping;
}

export class Tokens {
  private readonly signers = new Map<string, Signer>();
  private readonly verifiers: Verifier[] = [];
  private readonly used = new Set<Signer>();

  async prepare(units: readonly AnyUnit[], tests: readonly Test[]): Promise<void> {
    for (const unit of units) {
      if (unit.kind !== 'pipeline') continue;
      for (const filter of unit.content.filters) {
        for (const spec of tokenSpecs(filter)) {
          const signer = this.signers.get(idOf(spec, filter)) ?? (await newSigner(spec, filter));
          this.signers.set(idOf(spec, filter), signer);
          this.verifiers.push({ signer, names: namesOf(unit, filter), spec });
        }
      }
    }
    for (const { token } of tests) for (const { signer } of token ? this.verifiersOf(token) : []) this.used.add(signer);
  }

  /** What stand-ins serve, by URL. */
  keySets(): [url: string, document: object][] {
    return [...Map.groupBy(this.verifiers, ({ spec }) => textOf(spec['jwksUrl']))]
      .filter(([url]) => url !== '')
      .map(([url, all]) => [url, { keys: [...new Set(all.map(({ signer }) => signer.jwk))] }]);
  }

  /** Replaces the public keys that tests need tokens for. */
  withTestKeys(original: Filter): Filter {
    const filter = structuredClone(original);
    for (const spec of tokenSpecs(filter)) {
      const signer = this.signers.get(idOf(spec, filter));
      if (signer?.jwk !== undefined && this.used.has(signer) && textOf(spec['jwksUrl']) === '')
        Object.assign(spec, { publicKey: '', jwks: JSON.stringify({ keys: [signer.jwk] }) });
    }
    return filter;
  }

  sign(token: NonNullable<Test['token']>): Promise<string> {
    const [signer, other] = new Set(this.verifiersOf(token).map((each) => each.signer));
    if (signer === undefined || other !== undefined) {
      const names = someOf([...new Set(this.verifiers.flatMap((each) => each.names.slice(0, 1)))], 10).join(', ');
      if (names === '') throw new Error('no filter checks tokens, so there is no key to sign one with');
      throw new Error(`the key for the token is not clear; write \`token for NAME\` with one of: ${names}`);
    }
    const iat = Math.floor(Date.now() / 1000);
    const unsigned = new SignJWT({ iat, exp: iat + 3600, ...token.claims });
    return unsigned.setProtectedHeader({ alg: signer.alg, typ: 'JWT' }).sign(signer.key);
  }

  private verifiersOf({ pipeline, claims }: NonNullable<Test['token']>): Verifier[] {
    const named = this.verifiers.filter(({ names }) => pipeline === '' || names.includes(pipeline));
    const ofIssuer = named.filter(({ spec }) => 'iss' in claims && spec['issuer'] === claims['iss']);
    return ofIssuer.length > 0 ? ofIssuer : named;
  }
}

/** What may follow `token for` and `login for`, the most specific name first. */
export function namesOf(unit: AnyUnit, filter: Filter): string[] {
  const { namespace = '', name = '' } = unit.origins[0] ?? {};
  return [`${name}.${namespace}`, name].flatMap((each) => [`${each}/${filter.name}`, each]);
}

function tokenSpecs({ spec }: Filter): Mapping[] {
  return [spec['jwt'], mappingOf(spec['oauth2'])['jwt']].filter(Boolean).map(mappingOf);
}

/** A value from a Secret or file, in base64. */
function valueOf(field: unknown, { values }: Filter): string | undefined {
  return isElsewhere(field) ? values?.[sourceId(field.valueFrom)] : undefined;
}

function idOf(spec: Mapping, filter: Filter): string {
  const fields = ['algorithm', 'secret', 'publicKey', 'jwks', 'jwksUrl'].map((name) => spec[name]);
  return JSON.stringify(fields.map((field) => valueOf(field, filter) ?? field));
}

async function newSigner({ algorithm, secret }: Mapping, filter: Filter): Promise<Signer> {
  const alg = textOf(algorithm) || 'ES256';
  if (alg.startsWith('HS')) {
    const value = valueOf(secret, filter);
    return { alg, key: value === undefined ? Buffer.from(textOf(secret), 'hex') : Buffer.from(value, 'base64') };
  }
  const { privateKey, publicKey } = await generateKeyPair(alg);
  return { alg, key: privateKey, jwk: await exportJWK(publicKey) };
}
