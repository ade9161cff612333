// Answers the question `aiProviders` by asking providers for their models. A check goes through the provider's pool, so it has
// the key, the TLS settings and the connect policy of a real call. For the same reason, a circuit breaker counts the check,
// and only the providers of a controller that some pipeline uses can be checked.

import { providerCheckMs } from '#proxy/common/contract/reports/ai-usage.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { modelsApis } from '../formats/apis.ts';
import { Provider } from '../providers/provider.ts';
import type { AiGatewaySpec } from '../schema.ts';

const keepResultMs = 1000;

export class ProviderChecks {
  private readonly timer: FilterScope['timer'];
  /** Providers hold keys, so they only live as long as their filter. */
  private readonly byFilter = new WeakMap<FilterScope, Provider[]>();
  private readonly filters = new Set<WeakRef<FilterScope>>();
  private readonly results = new Map<string, string | null>();

  constructor(thread: DataThread) {
    this.timer = thread.deps.timer;
    thread.answers['aiProviders'] = (names: string[]) => names.map((name) => this.resultOf(name));
  }

  add(spec: AiGatewaySpec, scope: FilterScope): void {
    for (const filter of this.filters) if (filter.deref() === undefined) this.filters.delete(filter);
    const providers = spec.providers.map((one, index) => new Provider(one, index, scope));
    this.byFilter.set(scope, providers);
    this.filters.add(new WeakRef(scope));
  }

  /** Only a live filter counts, because the key of a replaced or rejected one may belong to another server. */
  private resultOf(name: string): string | null {
    for (const filter of this.filters) {
      const scope = filter.deref();
      const provider = scope && this.byFilter.get(scope)?.find(({ upstream }) => upstream.name === name);
      const upstream = provider && scope?.liveUpstream(provider.upstream);
      if (!upstream) continue;
      if (!this.results.has(name)) void this.check(name, provider, upstream);
      return this.results.get(name) ?? null;
    }
    return 'a proxy does not run its pipeline';
  }

  private async check(name: string, provider: Provider, upstream: Upstream): Promise<void> {
    this.results.set(name, null);
    const { promise, resolve } = Promise.withResolvers<string>();
    const request = provider.request(modelsApis[provider.formats[0] ?? 'openai'], null, new HeaderList());
    const call = upstream.send(request, {
      inform() {},
      head({ status }, body) {
        body?.cancel(null);
        resolve(status === 200 ? '' : `the provider answered with status ${status}`);
      },
      error: ({ code }) => resolve(`the provider did not answer (${code})`),
    });
    const stop = this.timer(providerCheckMs, () => {
      resolve(`the provider did not answer within ${providerCheckMs / 1000} s`);
      call.cancel(new ProxyError('ClientAbort', 'the check has timed out'));
    });
    this.results.set(name, await promise);
    stop();
    this.timer(keepResultMs, () => this.results.delete(name));
  }
}
