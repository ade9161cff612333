// The provider and the session of the row `login`.

import { type Answer, ask, get } from '#test/support/clients/answers.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { until } from '#test/support/until.ts';

export async function startProvider(): Promise<LoginServer> {
  const provider = await LoginServer.start();
  provider.issuesRefreshTokens = true;
  provider.groups = { id_token: ['staff', 'developers'], userinfo: ['staff', 'developers'] };
  return provider;
}

/** Logs in at the gateway on `port`, and returns the cookies of the session. */
export async function logIn(provider: LoginServer, port: number): Promise<string> {
  const begin = (): Promise<Answer> => ask(port, get('/oauth2/start', 'shop.test'));
  await until('it has discovered the provider', () =>
    begin().then(
      ({ status }) => status === 302,
      () => false,
    ),
  );
  const start = await begin();
  const { pathname, search } = new URL(await provider.logIn(start.headers.get('location')?.[0] ?? ''));
  return cookiesOf(await ask(port, get(pathname + search, 'shop.test', `Cookie: ${cookiesOf(start)}`)));
}

function cookiesOf({ headers }: Answer): string {
  const pairs = (headers.get('set-cookie') ?? []).map((cookie) => cookie.replace(/;.*/, ''));
  return pairs.filter((pair) => !/^[^=]+=$/.test(pair)).join('; ');
}
