// WAF: checks the client against the lists, and has the firewall's threads run the rules. To block, it holds the request
// and its body until the verdict. To detect, it lets the request go on at once, and has a copy inspected.

import { hash } from 'node:crypto';
import { channel } from 'node:diagnostics_channel';
import { type CpuAccount, currentAccount } from '#proxy/protocols/exchange/cpu-meter.ts';
import {
  firewallStateKind,
  type HitReport,
  type VerdictNotice,
  verdictChannel,
} from '#proxy/common/contract/reports/firewall.ts';
import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import type { DataThread } from '#proxy/pipeline/data-thread.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { RecentStates } from '#proxy/pipeline/recent-states.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { HeldBody } from '#proxy/pipeline/bodies/held-body.ts';
import { type Blocker, createBlocker } from './blockers.ts';
import { ObservedBody } from './bodies.ts';
import { toPlainUtf8 } from './charset.ts';
import { EngineClient } from './engine/client.ts';
import { encodeRequest, type InspectedRequest, type Job, type JobResult } from './engine/messages.ts';
import {
  describeGap,
  describeHits,
  findGap,
  type InspectionGap,
  type Judgement,
  refusalWithoutRule,
  refuseGap,
  reportedHits,
} from './judgement.ts';
import { buildRuleSet, type RuleSet } from './rules/rule-set.ts';
import { expandedWafSchema, type WafSpec } from './schema.ts';

type Result = 'blocked' | 'internalError' | '';
type Head = Omit<InspectedRequest, 'body'>;

/** The facts about a request that a report needs. In detection mode, the request may be over before its verdict. */
interface RequestSummary {
  readonly head: Head;
  readonly contentType: string;
  readonly requestId: string;
  readonly clientPort: number;
  readonly cpu: CpuAccount | null;
}

const empty = Buffer.alloc(0);
/**
 * The firewall's state stays degraded this long after a request could not be inspected. Request statistics cover the
 * same time.
 */
const uninspectedMs = 15 * 60_000;
const verdicts = channel(verdictChannel);

export const waf = defineFilter({
  schema: expandedWafSchema,
  async create(spec, scope) {
    const rules = buildRuleSet(spec, scope.value(spec.customRules ?? ''));
    if (rules.blocks && rules.faults.length > 0) throw new Error(`customRules: ${rules.faults[0]}`);
    const firewall = new Firewall(spec, scope, { rules, blocker: await createBlocker(spec, scope) });
    await firewall.load();
    return firewall;
  },
});

class Firewall implements FilterInstance<Result> {
  private readonly spec: WafSpec;
  private readonly scope: FilterScope;
  private readonly rules: RuleSet;
  private readonly blocker: Blocker;
  private readonly thread: DataThread;
  private readonly engine: EngineClient;
  private readonly job: Job;
  private readonly warn: (error: unknown) => void;
  private readonly uninspected: RecentStates;
  /** The reasons why the engine skips some rules. Only a firewall that does not block runs with such rules. */
  private ruleFaults: readonly string[];

  constructor(spec: WafSpec, scope: FilterScope, { rules, blocker }: { rules: RuleSet; blocker: Blocker }) {
    this.spec = spec;
    this.scope = scope;
    this.rules = rules;
    this.blocker = blocker;
    this.thread = scope.thread();
    this.engine = this.thread.once('waf', (thread) => new EngineClient(thread));
    const [text, { blocks }] = [JSON.stringify(rules.statements), rules];
    this.job = {
      tenant: scope.tenant,
      filter: scope.id,
      blocks,
      rules: text,
      digest: hash('sha256', `${blocks}${text}`),
    };
    this.warn = scope.trouble('firewall', 'cannot inspect a request');
    this.uninspected = new RecentStates(firewallStateKind, uninspectedMs, () => scope.now());
    this.ruleFaults = rules.faults;
  }

  /** Throws if rules that block are invalid, so that the previous ones stay in use. */
  async load(): Promise<void> {
    if (this.rules.statements.length === 0) return;
    const loading = this.engine.run(this.job);
    const [fault] = (this.rules.blocks ? await this.engine.waitForLoad(loading) : null)?.faults ?? [];
    if (fault !== undefined) {
      this.engine.endChange();
      throw new Error(`customRules: ${fault}`);
    }
    const warn = this.scope.trouble('customRules', 'the firewall cannot run some rules');
    const report = ({ faults = [] }: JobResult): void => {
      this.ruleFaults = [...this.rules.faults, ...faults];
      if (faults.length > 0) warn(new Error(faults.join('. ')));
    };
    void loading.then(report);
  }

  *states(): Generator<LiveState> {
    yield* this.uninspected.states();
    const [reason] = this.ruleFaults;
    if (reason === undefined) return;
    yield { kind: firewallStateKind, subject: this.subject, state: 'skipping rules', degraded: true, reason };
  }

  private get subject(): string {
    return `firewall ${this.scope.name}`;
  }

  activate(): void {
    this.engine.endChange();
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null) return '';
    const summary = {
      head: readHead(ctx, request),
      contentType: request.headers.joined('content-type'),
      requestId: ctx.requestId,
      clientPort: ctx.peer.port,
      cpu: currentAccount(),
    };
    const blockReason = this.blocker(ctx.realIp);
    if (blockReason !== '' || this.rules.statements.length === 0) {
      const judgement =
        blockReason === '' ? { hits: [], score: 0 } : refusalWithoutRule(403, 'REMOTE_ADDR', blockReason);
      if (this.spec.mode === 'block') return this.enforce(ctx, summary, judgement);
      this.report(summary, judgement, 'detected');
      return '';
    }
    if (this.rules.blocks) return this.block(ctx, request, summary);
    const detection = this.detect(ctx, request, summary).catch(this.warn);
    verdicts.publish(detection);
    return '';
  }

  private async block(ctx: RequestContext, request: PipelineRequest, summary: RequestSummary): Promise<Result> {
    const gap = this.gapInHead(request);
    let body: Buffer | ProxyError = empty;
    if (request.body !== null && gap === null) {
      const held = new HeldBody(request.body);
      request.body = held;
      ctx.onDone(() => held.releaseMemory());
      body = await new Promise((resolve) => held.read(this.rules.maxBodySize, resolve));
    }
    const outcome = body instanceof ProxyError ? body : await this.inspect(summary, body, gap);
    if (!(outcome instanceof ProxyError)) return this.enforce(ctx, summary, outcome);
    reject(ctx, outcome);
    return 'internalError';
  }

  private async detect(ctx: RequestContext, request: PipelineRequest, summary: RequestSummary): Promise<void> {
    const gap = this.gapInHead(request);
    let body: Buffer | null = empty;
    if (request.body !== null && gap === null) {
      const observed = new ObservedBody(request.body, this.rules.maxBodySize);
      request.body = observed;
      ctx.onDone(() => observed.finish(false));
      body = await observed.copied;
    }
    const outcome = await this.inspect(summary, body, gap);
    if (!(outcome instanceof ProxyError)) this.report(summary, outcome, 'detected');
  }

  /** Why the body cannot be inspected, as far as the headers show; null if it should be read. */
  private gapInHead({ body, headers }: PipelineRequest): InspectionGap | null {
    if (body === null) return null;
    const { maxBodySize, refusesUninspected } = this.rules;
    if (
      !/^(identity)?$/i.test(headers.joined('content-encoding')) ||
      /^application\/grpc/i.test(headers.joined('content-type'))
    )
      return 'encoded';
    return maxBodySize === 0 || (refusesUninspected && body.length > maxBodySize) ? 'large' : null;
  }

  /** `body` is null if detection mode could not copy it. */
  private async inspect(
    { head, contentType, cpu }: RequestSummary,
    body: Buffer | null,
    gapInHead: InspectionGap | null,
  ): Promise<Judgement | ProxyError> {
    const { maxBodySize, blocks, refusesUninspected } = this.rules;
    const request = encodeRequest({ ...head, body: toPlainUtf8(body?.subarray(0, maxBodySize) ?? empty, contentType) });
    const { verdict, error, engineMs = 0 } = await this.engine.run({ ...this.job, request });
    cpu?.charge(engineMs);
    if (verdict === undefined) {
      this.scope.count(blocks ? 'unavailable' : 'skipped');
      this.warn(new Error(error));
      const state = blocks ? 'answering 503' : 'skipping requests';
      this.uninspected.note({ subject: this.subject, state, reason: error ?? 'the engine gave no verdict' });
      return rejection(this.scope, 503, `cannot inspect the request: ${error}`);
    }
    const gap = findGap(verdict, (body?.length ?? 0) > maxBodySize ? 'large' : gapInHead);
    if (body === null || (gap !== null && !(blocks && refusesUninspected))) {
      this.scope.count('skipped');
      const reason = gap === null ? 'the body could not be copied' : describeGap(gap);
      this.uninspected.note({ subject: this.subject, state: 'skipping parts of requests', reason });
    }
    return gap !== null && refusesUninspected && verdict.refusal === undefined ? refuseGap(gap) : verdict;
  }

  private enforce(ctx: RequestContext, summary: RequestSummary, judgement: Judgement): Result {
    const reason = this.report(summary, judgement, 'blocked');
    if (judgement.refusal === undefined) return '';
    const { status: configured, action, location } = judgement.refusal;
    const status = configured >= 200 && configured <= 599 ? configured : 403;
    const headers = HeaderList.of(['Content-Type', 'application/json'], ['Cache-Control', 'no-store']);
    if (action === 'redirect') headers.append('Location', location.replaceAll(/[^!-~]+/g, encodeURI));
    // The client does not learn which rule to evade.
    answerWith(ctx, status, JSON.stringify({ Message: 'The firewall has refused the request.' }), headers);
    ctx.fail(rejection(this.scope, status, reason));
    return 'blocked';
  }

  /** Counts the outcome and sends the hits to the main thread. Returns the reason for the access log. */
  private report(
    { head, requestId, clientPort }: RequestSummary,
    { refusal, score, hits: all }: Judgement,
    ifRefused: 'blocked' | 'detected',
  ): string {
    const outcome = refusal === undefined ? 'passed' : ifRefused;
    const hits = reportedHits(all, head.target, this.spec.logValues);
    const reason = describeHits(hits, score);
    this.scope.count(outcome);
    verdicts.publish({
      clientPort,
      refuses: refusal !== undefined,
      rules: hits.map(({ rule }) => rule),
      reason,
    } satisfies VerdictNotice);
    if (hits.length === 0 && refusal === undefined) return reason;
    const { id: filter, pipeline } = this.scope;
    const ruleGroup = this.spec.ruleGroup ?? this.spec.ruleGroupName ?? '';
    const report: HitReport = {
      filter,
      tenant: this.job.tenant,
      pipeline,
      ruleGroup,
      outcome,
      refusal,
      score,
      hits,
      requestId,
      client: head.client,
    };
    this.thread.deps.sendToMain?.('wafHits', report);
    return reason;
  }
}

/** Rules are written for the client's URL, so they see it before rewrites. They also expect the framing headers of HTTP/1.1. */
function readHead(ctx: RequestContext, request: PipelineRequest): Head {
  const { method, body, version = '1.1' } = request;
  const headers = request.headers.clone();
  if (ctx.sentAuthority !== '') headers.set('Host', ctx.sentAuthority);
  if (body !== null && body.length < 0) {
    if (version === '1.1') headers.set('Transfer-Encoding', 'chunked');
  } else if (body !== null || method === 'POST') headers.set('Content-Length', String(body?.length ?? 0));
  const isAsSent = request.target === ctx.sentTarget;
  return {
    client: ctx.realIp,
    host: ctx.sentAuthority.replace(/:\d*$/, '').toLowerCase(),
    port: ctx.peer.localPort,
    method,
    target: isAsSent ? ctx.sentTarget : (ctx.settledTarget ?? ctx.sentTarget),
    protocol: `HTTP/${version.padEnd(3, '.0')}`,
    headers: headers.names.flatMap((name, index) => [name, headers.values[index] ?? '']),
  };
}
