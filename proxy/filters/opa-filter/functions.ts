// Built-in functions of Rego that a compiled policy expects from its host. As in OPA, a call with wrong arguments is
// undefined. Their cost is linear in the size of the arguments, which the policy pays for in steps.

import { createHash, createHmac, timingSafeEqual } from 'node:crypto';

type RegoFunction = (...args: unknown[]) => unknown;

export const hostFunctions: Readonly<Record<string, RegoFunction>> = {
  'crypto.sha256': ofStrings((text) => createHash('sha256').update(text).digest('hex')),
  'io.jwt.decode': ofStrings(decodeToken),
  'io.jwt.verify_hs256': ofStrings(verifyToken),
  'time.now_ns': () => Date.now() * 1e6,
  'urlquery.decode': ofStrings((text) => decodeURIComponent(text.replaceAll('+', ' '))),
};

function ofStrings(call: (...args: string[]) => unknown): RegoFunction {
  return (...args) => {
    try {
      return args.every((arg) => typeof arg === 'string') ? call(...args) : undefined;
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof URIError) return undefined;
      throw error;
    }
  };
}

function decodeToken(token: string): unknown {
  const [header, payload, signature] = partsOf(token);
  const objects = [header, payload].map((part): unknown => JSON.parse(Buffer.from(part, 'base64url').toString()));
  if (objects.some((value) => typeof value !== 'object' || value === null || Array.isArray(value))) return undefined;
  return [...objects, Buffer.from(signature, 'base64url').toString('hex')];
}

function verifyToken(token: string, secret: string): boolean {
  const [header, payload, signature] = partsOf(token);
  const expected = createHmac('sha256', secret).update(`${header}.${payload}`).digest();
  const given = Buffer.from(signature, 'base64url');
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function partsOf(token: string): [header: string, payload: string, signature: string] {
  const [, header, payload = '', signature = ''] = /^([\w-]*=*)\.([\w-]*=*)\.([\w-]*=*)$/.exec(token) ?? [];
  if (header === undefined) throw new SyntaxError('not a JSON Web Token');
  return [header, payload, signature];
}
