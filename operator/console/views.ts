// Answers the calls of the API. Viewers with equal rights share a response for a second, so that a hundred open consoles
// cost about as much as one. Nothing is computed or kept while nobody looks.

import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { ConsoleReads } from './api.ts';
import { Catalogue } from './catalogue.ts';
import { explainBody, explainRequest } from './explain-view.ts';
import { figuresQuery, showFigures } from './figure-views.ts';
import { listCertificates, listProxies, showOverview } from './fleet-views.ts';
import { graphQuery, showGraph } from './graph-view.ts';
import { listQuery } from './listing.ts';
import { listObjects, listRoutes, objectQuery, objectsQuery, showObject } from './object-views.ts';
import { Refusal } from './refusal.ts';
import { failuresQuery, listFailures, listSample, sampleQuery } from './request-views.ts';
import type { Answer } from './server.ts';
import type { ConsoleSource, ViewContext } from './source.ts';
import { Turns } from './turns.ts';

type View<Response> = (context: ViewContext, input: unknown) => Promise<Response>;
type Path = Exclude<keyof ConsoleReads, '/api/session'>;

const shareMs = 1_000;
const maxShared = 256;
const idleMs = 60_000;
const noQuery = z.object({});

const reads: { readonly [P in Path]: View<ConsoleReads[P]['response']> } = {
  '/api/overview': view(noQuery, showOverview),
  '/api/graph': view(graphQuery, showGraph),
  '/api/figures': view(figuresQuery, showFigures),
  '/api/routes': view(listQuery, listRoutes),
  '/api/objects': view(objectsQuery, listObjects),
  '/api/object': view(objectQuery, showObject),
  '/api/failures': view(failuresQuery, listFailures),
  '/api/sample': view(sampleQuery, listSample),
  '/api/proxies': view(noQuery, listProxies),
  '/api/certificates': view(listQuery, listCertificates),
};
const readsByPath: ReadonlyMap<string, View<unknown>> = new Map(Object.entries(reads));
const explain = view(explainBody, explainRequest);

export class Views implements Disposable {
  /** Responses that were used again. */
  shared = 0;
  private readonly source: ConsoleSource;
  private readonly mode: ViewContext['mode'];
  private readonly responses = new LRUCache<string, Promise<string>>({
    max: maxShared,
    ttl: shareMs,
    ttlAutopurge: true,
  });
  private readonly computing = new Turns(1, 512);
  private built: { readonly catalogue: Catalogue; readonly sequence: number; readonly at: number } | null = null;
  private readonly idle = setTimeout(() => (this.built = null), idleMs).unref();

  constructor(source: ConsoleSource, mode: ViewContext['mode']) {
    this.source = source;
    this.mode = mode;
  }

  readonly answer: Answer = async ({ method, path, query, body }, viewer) => {
    const show = method === 'GET' ? readsByPath.get(path) : path === '/api/explain' ? explain : undefined;
    if (show === undefined) throw new Refusal(404, `The API has no ${method} ${path.slice(0, 100)}.`);
    const catalogue = this.catalogue();
    const rights = await viewer.rights(catalogue.scopes);
    const compute = async (input: unknown): Promise<string> => {
      // One view starts in each turn of the event loop, so that pushes to proxies get through in between.
      await this.computing.run(() => new Promise((resolve) => setImmediate(resolve)));
      return JSON.stringify(await show({ ...this.source, catalogue, rights, mode: this.mode }, input));
    };
    if (method === 'POST') return compute(body);

    const key = `${rights.key} ${path}?${query.toString()}`;
    const known = this.responses.get(key);
    if (known !== undefined) {
      this.shared++;
      return known;
    }
    const response = compute(Object.fromEntries([...query].filter(([, value]) => value !== '')));
    this.responses.set(key, response);
    return response;
  };

  [Symbol.dispose](): void {
    clearTimeout(this.idle);
    this.responses.clear();
  }

  /** While objects keep changing, it is built once a second. */
  private catalogue(): Catalogue {
    const { sequence } = this.source.control.loop;
    const now = performance.now();
    if (this.built === null || (this.built.sequence !== sequence && now - this.built.at >= shareMs)) {
      this.built = { catalogue: new Catalogue(this.source), sequence, at: now };
    }
    this.idle.refresh();
    return this.built.catalogue;
  }
}

function view<Input, Response>(
  schema: z.ZodType<Input>,
  show: (context: ViewContext, input: Input) => Response | Promise<Response>,
): View<Response> {
  return async (context, input) => {
    const { success, data, error } = schema.safeParse(input);
    if (success) return show(context, data);
    const faults = error.issues.slice(0, 3).map(({ path, message }) => `${path.join('.') || 'body'}: ${message}`);
    throw new Refusal(400, `The request is invalid (${faults.join('; ')}).`);
  };
}
