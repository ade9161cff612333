// Basic authentication (RFC 7617). password-source.ts verifies the credentials. Results are cached by a salted digest,
// so that no password stays in memory.

import { isUtf8 } from 'node:buffer';
import { hash, randomBytes } from 'node:crypto';
import type { FilterScope, PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { renameUser } from '#proxy/pipeline/packet.ts';
import { dropOtherSpellings } from '#proxy/protocols/exchange/copies.ts';
import type { BasicAuthSpec } from './basic-auth-schema.ts';
import { credentialsOf, headerValueOf } from './credentials.ts';
import { type PasswordSource, passwordSource, type PasswordVerdict } from './password-source.ts';
import { type Check, Refusal, unavailable } from './refusals.ts';
import { Verdicts } from './verdicts.ts';

/** Limit for name and password, in bytes. Hashing time grows with the square of the length. */
const maxBytes = 1024;

export class BasicAuthCheck implements Check {
  private readonly source: PasswordSource;
  private readonly logsUser: boolean;
  private readonly missing: Refusal;
  private readonly wrong: Refusal;
  private readonly busy: Refusal;
  private readonly verdicts = new Verdicts<PasswordVerdict>();
  private readonly salt = randomBytes(16).toString('latin1');

  constructor(spec: BasicAuthSpec, scope: FilterScope, logsUser: boolean) {
    this.logsUser = logsUser;
    this.source = passwordSource(spec, scope);
    const { realm } = spec;
    const challenge = realm === '' ? null : (['WWW-Authenticate', `Basic realm="${realm}", charset="UTF-8"`] as const);
    this.missing = new Refusal(scope, 401, 'the request has no user name and password', challenge);
    this.wrong = new Refusal(scope, 401, 'the user name or password is wrong', challenge);
    const cause = spec.mode === 'LDAP' ? 'the LDAP request failed' : 'too many password checks are waiting';
    this.busy = unavailable(scope, `the password cannot be checked: ${cause}`);
  }

  check(request: PipelineRequest, ctx: RequestContext): Refusal | null | Promise<Refusal | null> {
    const credentials = credentialsOf(request.headers, 'basic');
    if (credentials === null) return this.missing;
    const bytes = Buffer.from(credentials, 'base64');
    const colon = bytes.indexOf(0x3a);
    if (colon === -1 || bytes.length > maxBytes || !isUtf8(bytes)) return this.wrong;
    const user = bytes.toString('utf8', 0, colon);
    const checked = this.source(user, bytes.toString('utf8', colon + 1));
    if (typeof checked === 'boolean') return checked ? this.admit(ctx, request, user) : this.wrong;
    const decide = (verdict: PasswordVerdict | null): Refusal | null => {
      if (verdict === null) return this.busy;
      const { isGood, name = user } = verdict;
      // A colon would end the name in Authorization.
      const refusal = isGood && !name.includes(':') ? this.admit(ctx, request, name) : this.wrong;
      if (refusal !== null || name === user) return refusal;
      // Templates, limits and servers also read the name from this header.
      const renamed = Buffer.concat([Buffer.from(name), bytes.subarray(colon)]);
      request.headers.set('Authorization', `Basic ${renamed.toString('base64')}`);
      renameUser(ctx, request.headers, name);
      return null;
    };
    const digest = hash('sha256', this.salt + bytes.toString('latin1'), 'base64');
    const known = this.verdicts.known(digest);
    return known === undefined ? this.verdicts.find(digest, checked).then(decide) : decide(known);
  }

  private admit(ctx: RequestContext, request: PipelineRequest, user: string): Refusal | null {
    const name = headerValueOf(user);
    if (name === null) return this.wrong;
    request.headers.set('X-AUTH-USER', name);
    dropOtherSpellings(request.headers, 'x-auth-user');
    request.verifiedUser = user;
    if (this.logsUser) ctx.login.loggedUser = user;
    return null;
  }
}
