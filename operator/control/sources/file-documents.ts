// The documents of one version of a file. The next version reuses those whose text is the same, so the cost of editing a
// large file depends on what changed. Of a faultless Ingress or another numerous kind, only the object is kept, because the
// parsed document would double its memory.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import { contain } from '#proxy/common/process/contain.ts';
import type { DocumentReading } from '#operator/resources/document-reading.ts';
import { readDocument, refuse } from '#operator/resources/documents.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import {
  contentOffset,
  readYaml,
  type YamlDocument,
  type YamlPart,
  type YamlText,
} from '#operator/resources/yaml/yaml.ts';

const compactor = new Compactor();
/** By the value of a parsed document. */
const readings = new WeakMap<object, { readonly location: string; readonly reading: DocumentReading }>();

/** Takes the place of the parsed value of a document of which only the object was kept. */
class Unchanged {
  readonly object: RawObject;

  constructor(object: RawObject) {
    this.object = object;
  }
}

export class FileDocuments {
  private readonly byText: Map<string, YamlPart | RawObject>;

  constructor(parts: YamlText['parts'] = new Map()) {
    this.byText = new Map(parts);
  }

  /** The documents that are kept in parsed form, with their texts. */
  *parts(): Generator<[text: string, part: YamlPart]> {
    for (const [text, known] of this.byText) if ('values' in known) yield [text, known];
  }

  /** Parses the next version of the file. Only read() can interpret the values of the resulting documents. */
  parseNext(text: string): YamlText {
    const get = (source: string): YamlPart | undefined => {
      const known = this.byText.get(source);
      if (known === undefined || 'values' in known) return known;
      return { values: [new Unchanged(known)], offset: contentOffset(source), problem: null, doubt: null };
    };
    return readYaml(text, { get });
  }

  read({ value, source }: YamlDocument, location: string, kinds: Kinds): DocumentReading {
    if (value instanceof Unchanged) {
      const { object } = value;
      return this.keepOnly(source.text, object.location === location ? object : { ...object, location });
    }
    if (typeof value !== 'object' || value === null) return readDocument(value, location, kinds);
    const known = readings.get(value);
    if (known?.location === location) return known.reading;
    const message = "the operator hit an internal error; report this bug with the stack from the operator's log";
    const reading = contain(
      { work: 'object', location },
      () => readDocument(value, location, kinds),
      () => refuse('InternalError', message),
    );
    const object = this.soleObject(source.text, reading);
    if (object !== undefined && kinds.get(object.kind)?.numerous) {
      const compacted = compactor.compact(object.kind, object);
      // Each object needs a `spec` of its own, because field-lines.ts finds its position by it.
      return this.keepOnly(source.text, { ...compacted, spec: { ...compacted.spec } });
    }
    readings.set(value, { location, reading });
    return reading;
  }

  /** Undefined unless the text is exactly one Kubernetes manifest, without findings. */
  private soleObject(text: string, { objects, findings, items }: DocumentReading): RawObject | undefined {
    const part = this.byText.get(text);
    if (part === undefined || !('doubt' in part) || part.doubt !== null || part.values.length > 1) return undefined;
    const [object] = objects;
    return objects.length === 1 && findings.length === 0 && items === undefined && !object?.imported
      ? object
      : undefined;
  }

  private keepOnly(text: string, object: RawObject): DocumentReading {
    this.byText.set(text, object);
    return { objects: [object], findings: [] };
  }
}
