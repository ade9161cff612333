// People behind the login. Their provider rotates refresh tokens, and ends a session whose refresh token is used twice.

import { setTimeout as sleep } from 'node:timers/promises';
import { opaqueSecret } from '#test/support/fixtures/envoy-manifests.ts';
import { expectedBody } from '../chaos/origin.ts';
import { type Activities, demandEqual, within } from './activities.ts';
import { balance, type Proxies, type Reply } from './proxy-client.ts';
import { hosts, type Shop, tokenSeconds } from './shop.ts';

const monthLongSessions = 6;

export function runPeople(activities: Activities, shop: Shop, proxies: Proxies): Promise<void>[] {
  const { login, namespace } = shop;
  const logIn = (user: string): Promise<Browser> => Browser.logIn(shop, proxies, user);
  const stayLoggedIn = async (user: string): Promise<void> => {
    const browser = await logIn(user);
    await activities.repeat('pages of month-long sessions', 5, () => browser.loadPage());
  };
  return [
    ...Array.from({ length: monthLongSessions }, (_, n) => stayLoggedIn(`employee-${n}`)),
    activities.repeat('logins with their sessions', 6, async (round) => {
      const browser = await logIn(`visitor-${round}`);
      for (let page = 0; page < 5; page++) await sleep(1000).then(() => browser.loadPage());
    }),
    activities.repeat('disabled users who are logged out in time', 97, async (round) => {
      const browser = await logIn(`leaver-${round}`);
      await browser.loadPage();
      login.disabledUsers.add(`leaver-${round}`);
      // The clock of the proxy that has stored the tokens may be 25 s fast, and then be set back by as much.
      await within(tokenSeconds + 50, 'the session has ended', () => browser.isLoggedOut());
    }),
    activities.repeat('new signing keys', 41, (round) => login.rotateKey(`key-${round}`)),
    activities.repeat('new values beside the client secret', 37, (round) =>
      namespace.patch(opaqueSecret('credentials', { webhook: `token-${round}` })),
    ),
  ];
}

/** Its requests alternate between the proxies. Being sent to log in again is a failure. */
class Browser {
  private readonly proxies: Proxies;
  private readonly cookies = new Map<string, string>();
  private requests = 0;

  private constructor(proxies: Proxies) {
    this.proxies = proxies;
  }

  static async logIn({ login }: Shop, proxies: Proxies, user: string): Promise<Browser> {
    const browser = new Browser(proxies);
    const { headers } = await browser.get(`https://${hosts.login}/k/0`, [302]);
    await browser.get(await login.logIn(headers.location ?? '', user), [302]);
    return browser;
  }

  /** The page's files are requested at once, and so reach both proxies with the same cookies. */
  async loadPage(): Promise<void> {
    const load = async (file: number): Promise<void> => {
      const { text } = await this.get(`https://${hosts.login}/k/${file}`, [200]);
      demandEqual('a file behind the login', text, expectedBody(file));
    };
    await Promise.all([1, 2, 3, 4].map(load));
  }

  async isLoggedOut(): Promise<boolean> {
    return (await this.get(`https://${hosts.login}/k/0`, [200, 302])).status === 302;
  }

  private async get(url: string, statuses: readonly number[]): Promise<Reply> {
    const headers = { cookie: [...this.cookies.values()].join('; ') };
    const reply = await balance(this.proxies, this.requests++).ask(url, { headers, statuses });
    for (const cookie of reply.headers['set-cookie'] ?? []) {
      const name = cookie.replace(/=.*/, '');
      if (cookie.includes('Max-Age=0')) this.cookies.delete(name);
      else this.cookies.set(name, cookie.replace(/;.*/, ''));
    }
    return reply;
  }
}
