// `yaml.unmarshal`. OPA reads YAML 1.1 with Go's yaml.v2, in which `yes` is true and `010` is 8, and converts it to
// JSON. The parser here implements YAML 1.2, so this rejects the syntax on which the two differ.

import { COLLECTION_STYLE, EVENT_ID, getScalarValue, SCALAR_STYLE, YAMLException } from 'js-yaml';
import { readInt } from '#proxy/toolkit/template/constants.ts';
import { LimitFault } from '#proxy/toolkit/template/errors.ts';
import { JsonNumber } from '#proxy/toolkit/template/values.ts';
import { meteredEvents } from '#proxy/toolkit/template/formats/yaml.ts';
import { Unsupported, type Value } from './values.ts';

type Event = ReturnType<typeof meteredEvents>[number];
type Scalar = Extract<Event, { valueStart: number }>;

/** Characters that aliases may add to a document. */
const maxAliasedLength = 1024 * 1024;

const unusualSyntax: readonly (readonly [RegExp, string])[] = [
  [/[^\P{Cc}\t\n\r]|[\p{Cs}\u2028\u2029\ufeff\ufffe\uffff]/u, 'a control character or bytes that are not UTF-8'],
  [/^(?:%|\.\.\.| +(?:---|\.\.\.)(?!\S))/m, 'a directive or a misplaced document marker'],
];

/** Errors that Go also reports. It accepts much other invalid input, and stops after the first node. */
const sureErrors = /^(?:unexpected end of the stream|bad indentation|missed comma|can not read a block mapping)/;
const castsDoubt = /[|>!&*?\t]|\S#|[:-][,[\]{}]|^---/m;

/** Returns the first document, or undefined if OPA is sure to reject it. */
export function readYaml(text: string): Value | undefined {
  const source = text.replace(/^\ufeff/, '');
  const unusual = unusualSyntax.find(([pattern]) => pattern.test(source));
  if (unusual !== undefined) throw unsupported(unusual[1]);
  let events: Event[];
  try {
    events = meteredEvents(source);
  } catch (error) {
    if (error instanceof LimitFault) throw error;
    if (
      error instanceof YAMLException &&
      /^[^\s#]/.test(source) &&
      sureErrors.test(error.reason) &&
      !castsDoubt.test(source)
    )
      return undefined;
    // The parser's message quotes the text.
    throw unsupported('invalid or unusual syntax');
  }
  const isFlow = events[1] !== undefined && 'start' in events[1] && events[1].style === COLLECTION_STYLE.FLOW;
  if (
    /^[ ?:-]*\t/m.test(
      isFlow
        ? source.slice(0, source.search(/[[{]/)) +
            source.slice(Math.max(source.lastIndexOf('}'), source.lastIndexOf(']')))
        : source,
    )
  )
    throw unsupported('a tab as indentation');
  const reader = new Reader(source, events);
  const value = reader.node() ?? null;
  return reader.isJson ? value : undefined;
}

function unsupported(what: string): Unsupported {
  return new Unsupported(`the policy reads YAML with ${what}, which OPA may read differently`);
}

class Reader {
  /** False after a value that JSON cannot represent. */
  isJson = true;
  private readonly source: string;
  private readonly events: readonly Event[];
  private readonly anchors = new Map<string, { readonly value: Value; readonly length: number }>();
  /** The first event starts the document. */
  private at = 1;
  /** Size of what has been read, with aliases expanded. */
  private length = 0;

  constructor(source: string, events: readonly Event[]) {
    this.source = source;
    this.events = events;
  }

  /** Undefined at the end of a collection. */
  node(inFlow = false): Value | undefined {
    const event = this.events[this.at++];
    if (event === undefined || event.type === EVENT_ID.POP || event.type === EVENT_ID.DOCUMENT) return undefined;
    const anchor = this.source.slice(event.anchorStart, event.anchorEnd);
    if (!/^[\w-]*$/.test(anchor)) throw unsupported('an unusual anchor');
    if (event.type === EVENT_ID.ALIAS) return this.alias(anchor);
    const tag = this.source.slice(event.tagStart, event.tagEnd);
    const before = this.length++;
    this.anchors.delete(anchor);
    let value: Value;
    if (event.type === EVENT_ID.SCALAR) value = this.scalar(event, tag, inFlow);
    else {
      const isList = event.type === EVENT_ID.SEQUENCE;
      if (tag !== '' && tag !== (isList ? '!!seq' : '!!map')) throw unsupported('a tag');
      const isFlow = event.style === COLLECTION_STYLE.FLOW;
      value = isList ? this.sequence(isFlow) : this.mapping(isFlow);
    }
    if (anchor !== '' && !this.anchors.has(anchor)) this.anchors.set(anchor, { value, length: this.length - before });
    return value;
  }

  private alias(name: string): Value {
    const anchor = this.anchors.get(name);
    if (anchor === undefined) throw unsupported('an alias without an anchor');
    this.length += anchor.length;
    if (this.length > 2 * this.source.length + maxAliasedLength) throw unsupported('too many aliases');
    return anchor.value;
  }

  private scalar(event: Scalar, tag: string, inFlow: boolean): Value {
    const text = this.scalarText(event, inFlow);
    this.length += text.length;
    const isPlain = event.style === SCALAR_STYLE.PLAIN;
    if (tag === '!!str' || (tag === '' && !isPlain)) return text;
    const value = resolvePlain(text);
    const type =
      value instanceof JsonNumber
        ? /^-?\d{1,18}$/.test(text)
          ? '!!int'
          : ''
        : typeof value === 'boolean'
          ? '!!bool'
          : '';
    if (tag !== '' && tag !== type) throw unsupported('a tag');
    if (value === undefined) this.isJson = false;
    return value ?? null;
  }

  private scalarText(event: Scalar, inFlow: boolean): string {
    const { source } = this;
    const text = getScalarValue(source, event);
    const raw = source.slice(event.valueStart, event.valueEnd);
    switch (event.style) {
      case SCALAR_STYLE.PLAIN:
        if (inFlow && (/\?|^:/.test(raw) || /^:[,[\]{}]/.test(source.slice(event.valueEnd, event.valueEnd + 2)))) {
          throw unsupported('`?` or `:` outside quotes');
        }
        return text;
      case SCALAR_STYLE.DOUBLE_QUOTED:
        if (/\\(?:\/|(?:u|U0000)[dD][89a-fA-F]|U(?!000|0010))/.test(raw.replaceAll('\\\\', '')))
          throw unsupported('an unusual escape');
        return text;
      case SCALAR_STYLE.SINGLE_QUOTED:
        return text;
      case SCALAR_STYLE.LITERAL_BLOCK:
      case SCALAR_STYLE.FOLDED_BLOCK: {
        const isCut = event.valueEnd >= source.length && !/[\r\n]$/.test(source);
        if (this.at === 2 || (isCut && source.endsWith(' '))) throw unsupported('an unusual block of text');
        // Go adds no line break where the text ends without one.
        return isCut ? text.replace(/\n$/, '') : text;
      }
    }
  }

  private sequence(inFlow: boolean): Value[] {
    const items: Value[] = [];
    for (let item = this.node(inFlow); item !== undefined; item = this.node(inFlow)) items.push(item);
    return items;
  }

  /** In YAML 1.1, a key and its colon are on one short line, unless `?` precedes them. */
  private isSimpleKey({ valueStart, valueEnd, anchorStart, tagStart }: Scalar): boolean {
    if (valueStart < 0 || anchorStart >= 0 || tagStart >= 0) return false;
    if (this.source.startsWith('? ', valueStart - 2)) return true;
    const gap = /["']?\s*(?=:)|/y;
    gap.lastIndex = valueEnd;
    const key = this.source.slice(valueStart, valueEnd) + (gap.exec(this.source)?.[0] ?? '');
    return key.length < 1000 && !/[\r\n]/.test(key);
  }

  /** A later entry replaces an earlier one, even if it comes from a merge. */
  private mapping(inFlow: boolean): Map<Value, Value> {
    const map = new Map<Value, Value>();
    for (;;) {
      const event = this.events[this.at];
      const key = this.node(inFlow);
      if (key === undefined) return map;
      if (event?.type === EVENT_ID.SCALAR && !this.isSimpleKey(event)) throw unsupported('an unusual key');
      const isList = this.events[this.at]?.type === EVENT_ID.SEQUENCE;
      const value = this.node(inFlow) ?? null;
      if (key === '<<' && event?.type === EVENT_ID.SCALAR && event.style === SCALAR_STYLE.PLAIN) {
        for (const merged of isList ? [value].flat().toReversed() : [value]) {
          if (!(merged instanceof Map)) throw unsupported('a merge of something other than maps');
          for (const [name, member] of merged) map.set(name, member);
        }
      } else if (typeof key === 'string') map.set(key, value);
      else if (typeof key === 'boolean') map.set(String(key), value);
      else if (key instanceof JsonNumber && /^-?\d{1,6}$/.test(key.text)) map.set(key.text, value);
      else throw unsupported('an unusual key');
    }
  }
}

/** The value of a scalar without quotes. Undefined for infinity and NaN. */
export function resolvePlain(text: string): Value | undefined {
  if (/^(?:|~|null|Null|NULL)$/.test(text)) return null;
  if (/^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/.test(text)) return true;
  if (/^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/.test(text)) return false;
  if (/^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/.test(text)) return undefined;
  if (!/^[-+.\d]/.test(text) || (text.startsWith('.') && /(?<!\d)_|_(?!\d)/.test(text))) return text;
  const plain = text.replaceAll('_', '');
  if (/^0b[-+][01]+$|^[-+]?0[\dbox][\da-f]{1000,}$/i.test(plain)) throw unsupported('an unusual number');
  const integer = plain.length <= 1003 ? readInt(plain) : null;
  if (integer !== null && integer >= -(2n ** 63n) && integer < 2n ** (plain.startsWith('+') ? 63n : 64n)) {
    return new JsonNumber(String(integer));
  }
  const float = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i.test(plain) ? Number(plain) : Number.NaN;
  return Number.isFinite(float) ? new JsonNumber(Object.is(float, -0) ? '-0' : String(float)) : text;
}
