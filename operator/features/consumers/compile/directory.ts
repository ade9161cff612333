// The units with the Consumers and Plans of a namespace (proxy/common/contract/units/consumers-unit.ts), and their findings.

import { emit, type Output, sameOutput, type Source } from '#operator/compile/engine/emit.ts';
import { type CellKind, type InputKind, levels, provide, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find, objects, type Parsed, type Place } from '#operator/compile/engine/inputs.ts';
import { consumerDirectories } from '#operator/compile/hooks.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { CompileHooks } from '#operator/compile/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ConsumerContent, PlanContent } from '#proxy/common/contract/units/consumers-unit.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { notFound, hasErrors } from '#operator/compile/tenancy/references.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { planContentOf, rankOf, recordCell } from './records.ts';

/** The limit per namespace. A Consumer has up to four usage totals, so one namespace cannot fill the leader's ledger. */
export const maxConsumers = 15_000;
const shardCount = 64;

/** The plan and limits of a Consumer, for `easegress usage` and the console. */
export interface ConsumerFacts extends Pick<ConsumerContent, 'tokens' | 'usd'> {
  readonly plan: string;
  readonly requests: PlanContent['quota'];
}

const groups = <T>(name: string): InputKind<Group<T> | null> => ({ name, level: 0, absent: null });
/** The names of Consumers, oldest first. Key: the namespace. */
const ranked = groups<string>('ranked-consumers');
/** The Consumers of a shard, oldest first. Key: `namespace/shard`. */
const shardMembers = groups<Source>('shard-consumers');
/** Key: the namespace. */
const plans = groups<{ readonly content: PlanContent; readonly source: Source }>('plans');

const nothing: Output = { units: [], diagnostics: [] };

/** The rank of the first Consumer above the limit, or ``. Key: the namespace. */
const cutOffCell: CellKind<string> = {
  name: 'consumer-cut-off',
  level: levels.lookups,
  same: Object.is,
  compute(namespace, read) {
    const all = read.get(ranked, namespace);
    return all === null || all.size <= maxConsumers ? '' : ([...all.entries()][maxConsumers]?.[0] ?? '');
  },
};

function isCutOff(read: Reader, namespace: string, rank: string): boolean {
  const first = read.get(cutOffCell, namespace);
  return first !== '' && rank >= first;
}

/** The keys of the shards that have members. Key: the namespace. */
const shardsCell: CellKind<readonly string[]> = {
  name: 'consumer-shards',
  level: levels.lookups,
  same: sameValue,
  compute: (namespace, read) =>
    Array.from({ length: shardCount }, (_, shard) => `${namespace}/${shard}`).filter(
      (key) => read.get(shardMembers, key) !== null,
    ),
};

const shardCell: CellKind<Output> = {
  name: 'consumer-shard',
  level: levels.objects,
  same: sameOutput,
  compute(key, read) {
    const [namespace = ''] = key.split('/');
    const consumers: ConsumerContent[] = [];
    const sources: [Source, ...Source[]] = [namespaceSource(namespace)];
    for (const [rank, source] of read.get(shardMembers, key)?.entries() ?? []) {
      const { content } = read.get(recordCell, keyOf(source.origin));
      if (content === null || isCutOff(read, namespace, rank)) continue;
      consumers.push(content);
      sources.push(source);
    }
    const content = { directory: unitName('consumers', namespace), plans: [], shards: [], consumers };
    return { units: [emit('consumers', unitName('consumers', key), content, sources)], diagnostics: [] };
  },
};

/** The unit that lists the Plans and shards. It exists while a filter uses it. Key: the namespace. */
const directoryCell: CellKind<Output> = {
  name: 'consumer-directory',
  level: levels.objects,
  same: sameOutput,
  compute(namespace, read) {
    const configured = Array.from(read.get(plans, namespace)?.entries() ?? [], ([, plan]) => plan);
    const directory = unitName('consumers', namespace);
    const shards = read.get(shardsCell, namespace).map((key) => unitName('consumers', key));
    const content = { directory, plans: configured.map((plan) => plan.content), shards, consumers: [] };
    const sources = [namespaceSource(namespace), ...configured.map(({ source }) => source)] as const;
    return { units: [emit('consumers', directory, content, sources)], diagnostics: [] };
  },
};

/** A unit needs an origin even if it has no consumers. */
function namespaceSource(name: string): Source {
  return { origin: { kind: 'Namespace', namespace: '', name }, inputs: '' };
}

/** For each digest that several Consumers have: the name of the one that gets its requests. Key: the namespace. */
const sharedKeysCell: CellKind<Readonly<Record<string, string>>> = {
  name: 'consumer-shared-keys',
  level: levels.pipelines,
  same: sameValue,
  compute(namespace, read) {
    const holders = new Map<string, ConsumerContent>();
    const shared: Record<string, string> = {};
    const units = read.get(shardsCell, namespace).flatMap((key) => read.get(shardCell, key).units);
    for (const consumer of units.flatMap(({ unit }) => (unit.kind === 'consumers' ? unit.content.consumers : []))) {
      for (const { digest } of consumer.keys) {
        const other = holders.get(digest) ?? consumer;
        const first = other.rank < consumer.rank ? other : consumer;
        holders.set(digest, first);
        if (other !== consumer) shared[digest] = first.name;
      }
    }
    return shared;
  },
};

/** The findings and ConsumerFacts of one Consumer. Its keys are in the unit of its shard. Key: the object key. */
const consumerCell: CellKind<Output> = {
  name: 'consumer',
  level: levels.holders,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'Consumer'> | null;
    if (parsed === null) return nothing;
    const { origin } = parsed.source;
    const { namespace, name } = origin;
    const { content, findings } = read.get(recordCell, key);
    const diagnostics = [...parsed.diagnostics, ...findings];
    if (content === null) return { units: [], diagnostics };
    if (isCutOff(read, namespace, content.rank)) {
      const message = `namespace ${namespace} has ${maxConsumers} older Consumers, so the keys of this one get 401; delete some`;
      return { units: [], diagnostics: [...diagnostics, diagnostic('TooManyConsumers', origin, '', message)] };
    }
    const shared = read.get(sharedKeysCell, namespace);
    const holder = content.keys.map(({ digest }) => shared[digest] ?? name).find((one) => one !== name);
    if (holder !== undefined) {
      const message = `Consumer ${holder} has one of these keys too, and gets its requests; give ${name} a key of its own`;
      diagnostics.push(diagnostic('ConsumerKeyShared', origin, 'spec.keys', message));
    }
    const { plan: planName = '', tokens, usd } = content;
    const plan = find(read, 'Plan', namespace, planName)?.object;
    if (planName !== '' && !plan) {
      const effect = ', so this consumer gets 403';
      const fault =
        plan === null
          ? hasErrors(`Plan ${namespace}/${planName}`, [], effect)
          : notFound(`Plan/${namespace}/${planName}`, { effect });
      diagnostics.push(diagnostic('PlanNotFound', origin, 'spec.plan', fault));
    }
    const facts: ConsumerFacts = { plan: planName, requests: plan ? planContentOf(plan).quota : {}, tokens, usd };
    return { units: [], diagnostics, facts };
  },
};

function useDirectory(read: Reader, namespace: string, { object, path }: Place): Diagnostic[] {
  read.hold(directoryCell, namespace);
  if (read.get(shardsCell, namespace).length > 0) return [];
  const chart = read.get(fleetInput, '') === null ? '' : ', and set `consumers.enabled` in the values of the chart';
  const message = `namespace ${namespace} has no Consumer to admit; create one with \`easegress new consumer NAME\`${chart}`;
  return [diagnostic('NoConsumers', object, path, message)];
}

export const compileConsumers: CompileHooks = {
  outputs: { Consumer: consumerCell },
  claims(object, { add, source }) {
    const { namespace, name } = object;
    if (object.kind === 'Plan')
      add(plans, { key: namespace, member: name, value: { content: planContentOf(object), source } });
    if (object.kind !== 'Consumer') return;
    const member = rankOf(object);
    add(ranked, { key: namespace, member, value: name });
    add(shardMembers, {
      key: `${namespace}/${sha256(name).readUInt8() % shardCount}`,
      member,
      value: source,
      output: shardCell,
    });
  },
  provides: [provide(consumerDirectories, useDirectory)],
};
