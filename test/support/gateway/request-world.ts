// A listener with one owner, its rules and its scripted pipelines, without sockets. A request goes in as an exchange,
// and the response and the record come out.

import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { OwnerContent, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import type { Body, RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { FilterDefinition } from '#proxy/pipeline/filter.ts';
import { type PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { RequestCount, wordsFor } from '#proxy/listeners/stats.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { HostTable } from '#proxy/router/hosts/host-table.ts';
import { compileOwner } from '#proxy/router/owner.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import { compileRule } from '#proxy/router/rule.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import type { ListenerRuntime, PortState } from '#proxy/runtime/request/listener-runtime.ts';
import { createRequestHandler } from '#proxy/runtime/request/request.ts';
import { ownerContent } from '../fixtures/units.ts';
import {
  buildPipeline,
  type PipelineText,
  pipelineText,
  type Script,
  scriptedFilter,
  TestDeps,
  testPeer,
} from '../harness/pipeline-deps.ts';
import { ScriptedExchange } from '../harness/scripted-exchange.ts';

/** A script that responds with `status`. */
export function answer(status: number, result = '', body: Body | null = null): Script {
  return (ctx) => {
    ctx.response = { status, reason: '', headers: new HeaderList(), body };
    return result;
  };
}

export interface WorldText {
  readonly scripts?: Readonly<Record<string, Script>>;
  /**
   * Key: the title. Each becomes a slot `pipeline/default/<title>`. Default: one pipeline `main` with the filter
   * `main`.
   */
  readonly pipelines?: Readonly<Record<string, PipelineText>>;
  readonly owner?: Partial<OwnerContent>;
  readonly rule?: Partial<RuleContent>;
  /** The paths of the only rule. Default: every path leads to `main`. */
  readonly paths?: readonly Partial<PathContent>[];
  readonly trusted?: readonly string[];
  readonly maxInFlight?: number;
  /** Default: false. */
  readonly requestIds?: boolean;
  readonly listener?: Pick<ListenerRuntime, 'backlog' | 'challengeOf'>;
  readonly onShed?: ListenerRuntime['onShed'];
  /** For exchanges on real connections. Default: the fake clock, which does not advance. */
  readonly now?: () => number;
  /** Filter kinds in addition to `Script`. */
  readonly kinds?: readonly FilterDefinition[];
  /** Upstreams that the pipelines' filters refer to. */
  readonly upstreams?: Readonly<Record<string, Upstream>>;
}

export class RequestWorld {
  readonly deps: TestDeps;
  readonly records: RequestRecord[] = [];
  readonly slots = new Map<string, PipelineSlot<PipelineInstance>>();
  readonly handler: ReturnType<typeof createRequestHandler>;
  readonly port: PortState;
  private readonly watchers: (() => void)[] = [];

  constructor(text: WorldText = {}) {
    this.deps = new TestDeps(scriptedFilter(text.scripts ?? {}), ...(text.kinds ?? []));
    for (const [name, upstream] of Object.entries(text.upstreams ?? {})) this.deps.upstreams.set(name, upstream);
    for (const [title, pipeline] of Object.entries(text.pipelines ?? { main: { filters: [{ name: 'main' }] } })) {
      const unit = pipelineText({ title, ...pipeline });
      this.slots.set(unit.name, { name: unit.name, current: buildPipeline(unit, this.deps) });
    }
    const hosts = new HostTable<PipelineInstance>();
    const rule = compileRule('rule/web/0', this.ruleContent(text), (name) => this.slotOf(name));
    hosts.set(
      compileOwner(
        'owner/web',
        ownerContent('web', 'listener/default/*:80', { rules: ['rule/web/0'], ...text.owner }),
        [rule],
      ),
    );
    this.port = {
      requests: new RequestCount(new Int32Array(wordsFor(1)), 0),
      maxInFlight: text.maxInFlight ?? 0,
      trustedPeers: new CidrSet(text.trusted ?? []),
    };
    const listener: ListenerRuntime = {
      name: 'listener/default/*:80',
      hosts,
      slot: (name) => this.slots.get(name),
      observer: {
        done: (record) => {
          this.records.push(record);
          for (const wake of this.watchers.splice(0)) wake();
        },
      },
      port: this.port,
      requestIds: text.requestIds ?? false,
      onShed: (what) => text.onShed?.(what),
      now: text.now ?? this.deps.now,
      wallClock: () => 1_700_000_000_000,
      ...text.listener,
    };
    this.handler = createRequestHandler(listener);
  }

  send(head: Partial<RequestHead> = {}, body: Body | null = null): ScriptedExchange {
    const exchange = new ScriptedExchange({
      head: {
        method: 'GET',
        target: '/',
        authority: 'a.test',
        scheme: 'http',
        headers: HeaderList.of(['Host', 'a.test']),
        ...head,
      },
      body,
      peer: testPeer,
      startedAt: this.deps.clock.now(),
    });
    this.handler(exchange);
    return exchange;
  }

  /** The only record. */
  get record(): RequestRecord {
    const [record] = this.records;
    if (record === undefined || this.records.length !== 1) throw new Error(`${this.records.length} records`);
    return record;
  }

  async waitForRecords(count: number): Promise<void> {
    while (this.records.length < count) await new Promise<void>((resolve) => this.watchers.push(resolve));
  }

  slotOf(name: string): PipelineSlot<PipelineInstance> {
    let slot = this.slots.get(name);
    if (slot === undefined) {
      slot = { name, current: null };
      this.slots.set(name, slot);
    }
    return slot;
  }

  private ruleContent(text: WorldText): RuleContent {
    const paths = text.paths ?? [{}];
    return {
      hosts: [],
      ipFilter: null,
      paths: paths.map((path) => ({
        ...openPath,
        pipeline: 'pipeline/default/main',
        ...path,
      })),
      ...text.rule,
    };
  }
}
