// Makes the session cookies for the line `login` of a test. Proxies have no special way in for tests: these are ordinary
// sessions. Their key comes from a random client secret, so they are worthless at any other gateway.

import { randomUUID } from 'node:crypto';
import type { AnyUnit, PipelineContent } from '#proxy/common/contract/units/units.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { oidcAdaptorSchema } from '#proxy/filters/oidc-adaptor/schema.ts';
import { cookieIdentityOf, SessionCookies } from '#proxy/filters/oidc-adaptor/session-cookies.ts';
import type { Test } from './format.ts';
import { namesOf } from './tokens.ts';

type Filter = PipelineContent['filters'][number];

const sessionMs = 3_600_000;

export class Sessions {
  private readonly secret = randomUUID();
  private readonly logins: { readonly names: readonly string[]; readonly cookies: SessionCookies<null> }[] = [];

  prepare(units: readonly AnyUnit[], tests: readonly Test[]): void {
    if (tests.every(({ login }) => login === undefined)) return;
    for (const unit of units) {
      if (unit.kind !== 'pipeline') continue;
      for (const filter of unit.content.filters.filter(isLogin)) {
        const spec = oidcAdaptorSchema.spec.parse(filter.spec);
        const identity = cookieIdentityOf(`${unit.name}/${filter.name}`, spec, this.secret);
        this.logins.push({
          names: namesOf(unit, filter),
          cookies: new SessionCookies({ ...identity, prepare: () => null }),
        });
      }
    }
  }

  withTestSecret(filter: Filter): Filter {
    if (this.logins.length === 0 || !isLogin(filter)) return filter;
    return { ...filter, spec: { ...filter.spec, clientSecret: this.secret } };
  }

  /** Without a name, the user has a session at every login. */
  cookiesOf({ pipeline, claims }: NonNullable<Test['login']>): string[] {
    if (this.logins.length === 0)
      throw new Error('no route has an OIDCAdaptor; for a Validator with `jwt`, write `token`');
    const named = this.logins.filter(({ names }) => pipeline === '' || names.includes(pipeline));
    if (named.length === 0) {
      const known = someOf(
        this.logins.flatMap(({ names }) => names.slice(0, 1)),
        10,
      ).join(', ');
      throw new Error(`there is no login ${pipeline}; write \`login for NAME\` with one of: ${known}`);
    }
    const [loginAt, userInfo] = [Date.now(), Buffer.from(JSON.stringify(claims)).toString('base64')];
    return named.flatMap(({ cookies }) => {
      const values = cookies.keep({ accessToken: 'test', idToken: '', userInfo, loginAt, until: loginAt + sessionMs });
      if (values === null) throw new Error('the claims are too long for the cookies of a session; shorten them');
      return values.map((value) => value.replace(/;.*/, ''));
    });
  }
}

function isLogin({ kind }: Filter): boolean {
  return kind === oidcAdaptorSchema.kind;
}
