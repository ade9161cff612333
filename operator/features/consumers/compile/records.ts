// What proxies get of one Consumer or Plan. Keys become digests here, so no unit contains one.

import { type CellKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import { find, withMetadata, type Parsed } from '#operator/compile/engine/inputs.ts';
import { valueIn } from '#operator/compile/pipelines/value-units.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import {
  budgetLimits,
  type ConsumerContent,
  keyDigest,
  type PlanContent,
  configuredLimits,
} from '#proxy/common/contract/units/consumers-unit.ts';
import { placeholdersIn } from '#proxy/common/contract/units/unread.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { prefixed } from '#operator/resources/validation/finding.ts';
import { type ConsumerSpec, expiryOf, maxKeys } from '../resources/kinds.ts';
import { isPlaceholder } from '#operator/resources/validation/placeholder.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';

/** The name is stored with each usage total, and thousands of totals must fit into one ConfigMap. */
const maxNameLength = 63;

interface ConsumerRecord {
  /** Null if the consumer is refused. */
  readonly content: ConsumerContent | null;
  readonly findings: readonly Diagnostic[];
}

/** Key: the object key. */
export const recordCell: CellKind<ConsumerRecord> = {
  name: 'consumer-record',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const parsed = withMetadata(read, key) as Parsed<'Consumer'> | null;
    if (parsed?.object == null) return { content: null, findings: [] };
    const { origin } = parsed.source;
    const { name, namespace, labels, spec } = parsed.object;
    if (name.length > maxNameLength || !/^[\w.~-]+$/.test(name)) {
      const message = `the name goes into a header, so the consumer's keys get 401; use up to ${maxNameLength} ASCII letters, digits and \`-_.~\``;
      return { content: null, findings: [diagnostic('InvalidName', origin, '', message)] };
    }
    const findings: Diagnostic[] = [];
    const { budget, keys: configured, ...fields } = spec;
    const keys = configured.flatMap((one, index) => {
      const digests = digestsOf(read, one, origin);
      const secret = `Secret ${namespace}/${one.valueFrom?.secretKeyRef.name}`;
      const path = `spec.keys[${index}].valueFrom.secretKeyRef`;
      if (Array.isArray(digests) && placeholdersIn(digests).length > 0) {
        const message = `the operator cannot read ${secret}, so this key gets 401 from each proxy that has no unchanged copy; the operator's log has the cause`;
        findings.push(diagnostic('InputUnread', origin, path, message));
      }
      if (Array.isArray(digests))
        return digests.map((digest) =>
          one.expires === undefined ? { digest } : { digest, expires: expiryOf(one.expires) },
        );
      findings.push(diagnostic('ValueNotFound', origin, path, prefixed('this key does not work, because ', digests)));
      return [];
    });
    const content = { ...fields, ...budgetLimits(budget), name, rank: rankOf(parsed.object), keys };
    return { content: Object.keys(labels).length === 0 ? content : { ...content, labels }, findings };
  },
};

/** The oldest comes first, so that a new object cannot take the key or the place of another. */
export function rankOf({ createdAt, name }: TypedObject): string {
  return `${createdAt} ${name}`;
}

/** Returns the digests for one entry of `keys`, or a message that says what is wrong with its Secret. */
function digestsOf(
  read: Reader,
  { sha256 = '', valueFrom }: ConsumerSpec['keys'][number],
  consumer: Origin,
): string[] | Statement {
  if (valueFrom === undefined) return [sha256.toLowerCase()];
  const { name, key } = valueFrom.secretKeyRef;
  const { namespace } = consumer;
  const placeholder = placeholderFor(read, consumer, { kind: 'Secret', namespace, name });
  if (placeholder !== null) return [placeholder];
  const secret = find(read, 'Secret', namespace, name)?.object;
  const related = `Secret/${namespace}/${name}`;
  const fault = (text: string): Statement => about(related, `Secret ${namespace}/${name} ${text}`);
  if (secret === undefined) return notFound(related);
  if (secret === null) return fault('cannot be read; correct it');
  const names = key === undefined ? Object.keys({ ...secret.spec.data, ...secret.spec.stringData }).toSorted() : [key];
  if (names.length > maxKeys) return fault(`has over ${maxKeys} entries; remove some, or name one in \`key\``);
  const keys: string[] = [];
  for (const entry of names) {
    const text = tryFileText(Buffer.from(valueIn(secret, entry) ?? '', 'base64'));
    if (typeof text !== 'string') return fault(`has a value for ${JSON.stringify(entry)} that ${text.fault}`);
    if (text.trim() !== '') keys.push(text.trim());
  }
  if (keys.some(isPlaceholder)) return fault('has a placeholder such as `${NAME}` instead of a key; fill it in');
  return keys.length > 0
    ? keys.map(keyDigest)
    : fault(`has no value${key === undefined ? '' : ` for ${JSON.stringify(key)}`}; add one`);
}

export function planContentOf({ name, spec: { rate, quota } }: TypedObject<'Plan'>): PlanContent {
  return {
    name,
    quota: configuredLimits({ day: quota?.requestsPerDay, month: quota?.requestsPerMonth }),
    ...(rate && { rate: { requests: rate.requests, periodMs: Math.round(durationMs(rate.per)) } }),
  };
}
