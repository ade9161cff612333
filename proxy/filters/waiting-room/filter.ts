// WaitingRoom: finds out who the customer is, and turns the sale's verdict into a result. sale.ts gets the verdicts.

import { hash } from 'node:crypto';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { domainOf } from '#proxy/common/primitives/schema/cookie-domain.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { resolveRedis } from '#proxy/common/primitives/schema/redis.ts';
import { rejection } from '#proxy/pipeline/answers.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { pipelineOfFilter } from '#proxy/pipeline/login-state.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { rejectWithPage } from '#proxy/toolkit/credentials/refusal-page.ts';
import { type ClientValueReader, clientValueReader } from '#proxy/toolkit/fields/client-value.ts';
import { isSigned, RoomCookies } from './cookie.ts';
import type { Verdict } from './customers.ts';
import { knownCustomersKey } from './limits.ts';
import { isFrame, type Notice, respond, statusOf, viewOf } from './responses.ts';
import { Sale, type SaleSettings } from './sale.ts';
import { waitingRoomSchema, type WaitingRoomSpec } from './schema.ts';

type Result = ResultOf<typeof waitingRoomSchema>;

/** Far below the time after which a turn lapses, because browsers delay the timers of hidden tabs. */
const maxRetrySeconds = 20;

/** For the access log. */
const reasons: Readonly<Record<Exclude<Notice['state'], 'admitted'>, string>> = {
  joining: 'the visitor has no cookie of the sale yet',
  early: 'the sale is not open yet',
  waiting: 'the customer waits in the queue',
  full: 'the queue or its store is full',
  unavailable: 'the store is unavailable or too slow',
  soldOut: 'all places are taken',
};

const noCookies: readonly string[] = [];

export const waitingRoom = defineFilter({
  schema: waitingRoomSchema,
  create: (spec, scope) => new WaitingRoom(spec, scope),
});

class WaitingRoom implements FilterInstance<Result> {
  private readonly scope: FilterScope;
  private readonly name: string;
  private readonly settings: SaleSettings;
  private readonly sale: Sale;
  /** A room without an opening time or a limit admits every customer, and needs no store. */
  private readonly isIdle: boolean;
  private readonly customerOf: ClientValueReader | null;
  private readonly readsClaim: boolean;
  private readonly cookies: RoomCookies;
  private readonly unauthorized: ProxyError;
  private readonly errors = new Map<string, ProxyError>();
  readonly dispose: () => void;

  constructor(spec: WaitingRoomSpec, scope: FilterScope) {
    this.scope = scope;
    this.name = spec.sale ?? scope.name;
    this.settings = settingsOf(spec, scope);
    this.isIdle = (spec.opensAt ?? spec.places ?? spec.admitPerMinute ?? spec.maxActive) === undefined;
    // The counter is never written. Its existence makes the proxy's memory estimate include the known customers.
    if (!this.isIdle) scope.sharedByAll(knownCustomersKey, 1);
    this.customerOf = clientValueReader(spec.customer ?? {});
    this.readsClaim = spec.customer?.claim !== undefined;
    const id = `${scope.tenant}/${this.name}`;
    this.cookies = new RoomCookies(id, domainOf(spec));
    const [place = []] = Object.entries(spec.customer ?? {});
    this.unauthorized = rejection(scope, 401, `the request has no ${place.join(' ')}`);

    const thread = scope.thread();
    const sales = thread.once('sales', () => new Map<string, { readonly sale: Sale; users: number }>());
    const { address, sentinel, database } = spec.store.redis;
    const key = JSON.stringify([id, address, sentinel?.name, database]);
    const shared = sales.get(key) ?? { sale: new Sale(id, thread, this.settings), users: 0 };
    sales.set(key, shared);
    shared.users++;
    this.sale = shared.sale;
    this.dispose = () => {
      this.retire();
      if (--shared.users === 0) sales.delete(key);
    };
  }

  activate(): void {
    if (!this.isIdle) this.sale.setLive(this.settings, true);
  }

  retire(): void {
    if (!this.isIdle) this.sale.setLive(this.settings, false);
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null) return '';
    const value = this.customerOf?.(request, ctx);
    if (value !== '') {
      if (this.isIdle) return this.conclude(ctx, request, { state: 'admitted' });
      return value === undefined ? this.handleVisitor(ctx, request) : this.judge(ctx, request, digestOf(value));
    }
    if (this.isPublic(ctx)) return '';
    this.scope.count('unauthorized');
    rejectWithPage(ctx, this.unauthorized, {
      reason: 'Please log in first, and then return to this page.',
      link: null,
    });
    return 'unauthorized';
  }

  *states(): Generator<LiveState> {
    const { counts, status, isAway, opensAt, replication } = this.sale;
    if (this.isIdle) return;
    const about = { kind: 'sale', subject: `sale ${this.name}` };
    if (isAway) yield { ...about, state: 'without its store', degraded: true, reason: this.sale.fault };
    if (isAway || counts === null || status === null) return;
    if (replication !== undefined) yield { ...about, ...replication };
    const { waiting, admitted, left } = counts;
    if (status.isFull)
      yield { ...about, state: 'closed to new customers', degraded: true, reason: 'its store is out of memory' };
    const whenOpen = this.sale.rules.perMinute === 0 ? 'paused' : 'open';
    const state = left === 0 ? 'sold out' : opensAt > this.scope.now() ? 'not open' : whenOpen;
    const called = status.called === 0 ? '' : `, ${status.called} called but not yet in`;
    const places = left === null ? '' : `, ${left} ${left === 1 ? 'place' : 'places'} left`;
    const reason = `${waiting} waiting${called}, ${admitted} admitted${places}`;
    yield { ...about, state, degraded: false, reason };
  }

  /** Whether the login that identifies the customers has passed the request as public. */
  private isPublic({ login, verifiedClaims }: RequestContext): boolean {
    const pipeline = pipelineOfFilter(this.scope);
    if (login.publicIn === pipeline) return true;
    if (!this.readsClaim || verifiedClaims !== null) return false;
    // The pipelines of a GlobalFilter or a listener come first, so a route cannot exempt a path from their rooms.
    const stages = login.routeStages().map(({ name }) => name);
    const loginStage = stages.indexOf(login.publicIn);
    return login.publicIn !== '' && loginStage !== -1 && loginStage < stages.indexOf(pipeline);
  }

  /** For a room that tells customers apart by its own cookie. */
  private handleVisitor(ctx: RequestContext, request: PipelineRequest): Result | Promise<Result> {
    const { status, isAway, customers } = this.sale;
    if (status === null) {
      if (isAway) return this.conclude(ctx, request, { state: 'unavailable' });
      return this.sale.poll().then(() => this.handleVisitor(ctx, request));
    }
    let customer = '';
    const cookie = this.cookies.find(request.headers, (value) => {
      customer = digestOf(value);
      return customers.has(customer) || isSigned(value, status.secret);
    });
    if (cookie !== undefined) return this.judge(ctx, request, customer, cookie);
    // A browser may withhold its cookie from another site's form, and a new cookie would replace it. Over plain HTTP
    // it sends no Sec-Fetch-Site, so any form may be such a one.
    const site = request.headers.get('sec-fetch-site');
    const mayHaveCookie =
      site === undefined ? viewOf(ctx, request) === 'form' : site === 'cross-site' && request.method === 'POST';
    const cookies = mayHaveCookie ? noCookies : this.cookies.issue(ctx, status.secret);
    return this.turnAway(ctx, request, { state: 'joining', position: 0, retryAfter: 1 }, cookies);
  }

  private judge(
    ctx: RequestContext,
    request: PipelineRequest,
    customer: string,
    cookie = '',
  ): Result | Promise<Result> {
    const verdict = this.sale.judge(customer);
    return verdict instanceof Promise
      ? verdict.then((late) => this.conclude(ctx, request, late, cookie))
      : this.conclude(ctx, request, verdict, cookie);
  }

  private conclude(ctx: RequestContext, request: PipelineRequest, verdict: Verdict, cookie = ''): Result {
    if (verdict.state === 'admitted' && !isFrame(ctx)) return '';
    const isComplete = cookie === '' || viewOf(ctx, request) === 'json';
    const cookies = isComplete ? noCookies : this.cookies.complete(ctx, request.headers, cookie);
    return this.turnAway(ctx, request, this.noticeOf(verdict), cookies);
  }

  private noticeOf(verdict: Verdict): Notice {
    const { state } = verdict;
    if (state === 'soldOut') return { state, position: 0, retryAfter: 0 };
    if (state === 'admitted')
      return { state, position: 0, retryAfter: 0, sessionSeconds: Math.floor(this.settings.rules.sessionMs / 1000) };
    if (state === 'full' || state === 'unavailable') return { state, position: 0, retryAfter: this.jittered(5) };
    const { opensAt, rules, pace } = this.sale;
    const position = verdict.state === 'waiting' ? verdict.position : 0;
    const untilOpening = Math.max(0, opensAt - this.scope.now()) / 1000;
    const untilTurn = position === 0 ? 0 : pace.secondsUntil(position, this.scope.now());
    const isPaused = rules.perMinute === 0;
    // The customer returns at the opening, or after about half of the expected wait.
    const whenOpen = isPaused ? 10 : (untilTurn ?? position / 10) / 2;
    const isEarly = state === 'early' || untilOpening > 0;
    return {
      state,
      position,
      retryAfter: this.jittered(isEarly ? Math.max(5, untilOpening) : whenOpen),
      ...(untilTurn !== undefined && { waitSeconds: Math.ceil(untilOpening + untilTurn) }),
      ...(isEarly && rules.opensAt !== undefined && { opensAt: new Date(rules.opensAt).toISOString() }),
      ...(isPaused && position > 0 && { paused: true }),
    };
  }

  /** The jitter keeps a crowd from returning at the same moment. */
  private jittered(seconds: number): number {
    return Math.ceil(Math.min(seconds, maxRetrySeconds) * (1 - this.scope.random() / 2));
  }

  private turnAway(ctx: RequestContext, request: PipelineRequest, notice: Notice, cookies: readonly string[]): Result {
    const { state } = notice;
    const view = viewOf(ctx, request);
    // A shop's own page for `waiting` would not keep the turn of a form.
    const result = state === 'soldOut' ? 'soldOut' : view === 'form' || view === 'frame' ? 'form' : 'waiting';
    if (ctx.aborted !== null) return result;
    respond(ctx, view, notice, cookies);
    if (state === 'admitted') return result;
    this.scope.count(
      state === 'soldOut' ? 'sold_out' : state === 'unavailable' || state === 'full' ? 'unavailable' : 'waiting',
    );
    ctx.fail(this.errors.getOrInsertComputed(state, () => rejection(this.scope, statusOf(state), reasons[state])));
    return result;
  }
}

function settingsOf(
  { opensAt, places, admitPerMinute, maxActive, session, store }: WaitingRoomSpec,
  scope: FilterScope,
): SaleSettings {
  const { redis } = store;
  const { server, faults } = resolveRedis(redis, (field) => scope.value(field));
  if (faults[0] !== undefined) throw new Error(`store.redis.${faults[0].join(': ')}`);
  const warnOfLoss = scope.trouble(redis.address, 'the store has lost data of a sale');
  return {
    rules: {
      opensAt: opensAt === undefined ? undefined : Date.parse(opensAt),
      places,
      perMinute: admitPerMinute,
      maxActive,
      sessionMs: durationMs(session),
    },
    server,
    scope,
    trouble: scope.trouble(redis.address, 'a sale admits nobody while its store is unavailable'),
    onLoss({ claimed }) {
      scope.count('data_lost');
      warnOfLoss(
        new Error(`the sale goes on with ${claimed} places taken, and waiting customers join its queue again`),
      );
    },
  };
}

/** Redis never sees a customer's name, and every key has the same small size. */
function digestOf(value: string): string {
  return hash('sha256', value, 'base64url');
}
