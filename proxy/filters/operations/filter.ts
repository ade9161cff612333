// Operations: reads which MCP tool or GraphQL fields a request asks for. The access log, statistics, templates and rate limits
// use that name. With `allow`, a request only passes if the filter could read it and a rule allows all that it asks for.
// Without `allow`, an unreadable request passes, unless a later rate limit needs its names.
// The server gets the bytes that the client sent.

import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { abridged, quoted, sizeText } from '#proxy/common/primitives/text/wording.ts';
import { answerWith, rejection } from '#proxy/pipeline/answers.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { withRequestStart } from '#proxy/pipeline/later.ts';
import { type RequestedOperations, requestedOperationsSlot, unreadRequestSlot } from '#proxy/pipeline/record-slots.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { ClaimConditions } from '#proxy/toolkit/credentials/claim-conditions.ts';
import { compileNamePatterns, type NameTest } from '#proxy/toolkit/fields/name-patterns.ts';
import { graphql } from './graphql.ts';
import { mcp } from './mcp.ts';
import { bodyHeadersFault, type Envelope, envelopeOf, parseBody, type Protocol, type Refusal } from './protocol.ts';
import { operationsSchema, type OperationsSpec } from './schema.ts';

export const operations = defineFilter({
  schema: operationsSchema,
  create: (spec, scope) => new OperationsFilter(spec, scope),
});

type Result = '' | 'invalid';

interface Rule {
  readonly names: NameTest;
  readonly claims: ClaimConditions | null;
}

const maxNameLength = 256;
const tooLarge: Refusal = { status: 413, reason: `the body must not be larger than ${sizeText(maxWholeBody)}` };
const upgrade: Refusal = { status: 400, reason: 'WebSockets are not allowed, because their messages cannot be judged' };

class OperationsFilter implements FilterInstance<Result> {
  private readonly scope: FilterScope;
  private readonly protocol: Protocol;
  /** Null if the filter only names operations. */
  private readonly rules: readonly Rule[] | null;

  constructor({ protocol, allow }: OperationsSpec, scope: FilterScope) {
    this.scope = scope;
    this.protocol = protocol === 'mcp' ? mcp : graphql;
    this.rules =
      allow?.map(({ names, claims }) => ({
        names: compileNamePatterns(names),
        claims: claims === undefined ? null : new ClaimConditions(claims),
      })) ?? null;
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null) return '';
    const { body, headers, tunnel } = request;
    if (tunnel !== null) return this.refuse(ctx, request, upgrade);
    if (body === null || body.length === 0) return this.judge(ctx, request, undefined);
    const fault = body.length > maxWholeBody ? tooLarge : bodyHeadersFault(headers);
    // A body without a length and a type often turns out to be empty.
    if (fault !== null && (body.length !== -1 || headers.has('content-type'))) return this.refuse(ctx, request, fault);
    return withRequestStart<Result>(ctx, request, (error, data) => {
      if (error !== null) return this.refuse(ctx, request, { status: error.status, reason: error.message });
      if (data.length === 0) return this.judge(ctx, request, undefined);
      if (fault !== null || data.length > maxWholeBody) return this.refuse(ctx, request, fault ?? tooLarge);
      const parsed = parseBody(data);
      if ('value' in parsed) return this.judge(ctx, request, parsed.value);
      return this.refuse(ctx, request, { status: 400, reason: `the body ${parsed.fault}` });
    });
  }

  private judge(ctx: RequestContext, request: PipelineRequest, json: unknown): Result {
    const { protocol, rules } = this;
    const { names, judged, fault } = protocol.read(request, json);
    if (names.length > 0) ctx.set(requestedOperationsSlot, requested(names, protocol, envelopeOf(request, json)));
    if (fault !== undefined) return this.refuse(ctx, request, fault, json);
    // An earlier filter for the other protocol may have found the request unreadable.
    if (names.length > 0) ctx.set(unreadRequestSlot, null);
    if (rules === null) return '';
    const allows = allowedFor(ctx, request, rules);
    const denied = judged.find((name) => !allows(name));
    if (denied !== undefined) {
      const reason = `the ${protocol.noun} ${quoted(denied)} is unknown or not allowed`;
      const cause = rules.some((rule) => rule.names(denied))
        ? 'the client lacks the claims of its rule'
        : 'no rule names it';
      return this.refuse(ctx, request, { status: 403, reason, cause }, json);
    }
    protocol.onAllowed?.(ctx, request, json, allows);
    return '';
  }

  /** Without rules, the request passes. */
  private refuse(ctx: RequestContext, request: PipelineRequest, refusal: Refusal, json?: unknown): Result {
    const envelope = envelopeOf(request, json);
    if (this.rules !== null) return this.respond(ctx, request, refusal, envelope);
    this.scope.count('unread');
    const cause = 'a rate limit must count its operations';
    ctx.set(unreadRequestSlot, {
      reason: refusal.reason,
      refuse: () => this.respond(ctx, ctx.request ?? request, { ...refusal, cause }, envelope) !== '',
    });
    return '';
  }

  private respond(ctx: RequestContext, request: PipelineRequest, refusal: Refusal, envelope: Envelope): Result {
    // A browser's preflight has the URL of the real request, but no credentials. It may pass without that URL's query.
    if (request.method === 'OPTIONS' && (request.body?.length ?? 0) === 0 && request.tunnel === null) {
      request.target = rawPathOf(request.target);
      return '';
    }
    this.scope.count('refused');
    const { status, type, body } = this.protocol.formatRefusal(refusal, envelope);
    answerWith(ctx, status, body, HeaderList.of(['Content-Type', type], ['Cache-Control', 'no-store']));
    const { reason, cause } = refusal;
    ctx.fail(rejection(this.scope, status, cause === undefined ? reason : `${reason}: ${cause}`));
    return 'invalid';
  }
}

/** A rule's claims are judged at most once, however many names a request or a list of tools has. */
function allowedFor(ctx: RequestContext, request: PipelineRequest, rules: readonly Rule[]): NameTest {
  const verified = ctx.verifiedClaims;
  const verdicts: boolean[] = [];
  const admits = (conditions: ClaimConditions): boolean =>
    verified !== null &&
    conditions.unmetClaim(verified.values) === undefined &&
    !conditions.refusesEmail(verified.values, request);
  return (name) =>
    rules.some(({ names, claims }, index) => names(name) && (claims === null || (verdicts[index] ??= admits(claims))));
}

function requested(calls: readonly string[], protocol: Protocol, envelope: Envelope): RequestedOperations {
  return {
    name: sharedName(calls),
    calls,
    formatRefusal: (status, reason) => protocol.formatRefusal({ status, reason }, envelope),
  };
}

function sharedName(names: readonly string[]): string {
  const name = names.length === 1 ? (names[0] ?? '') : [...new Set(names)].sort().join(',');
  // The copy keeps a long text from staying in memory with the request's record.
  return name.length > maxNameLength ? Buffer.from(abridged(name, maxNameLength)).toString() : name;
}
