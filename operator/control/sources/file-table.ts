// Tracks the objects that each file defines, and which file wins when several define the same one. Events come from the
// changed file's diff, so their cost depends only on that file's size.
//
// An edit that makes an object invalid is refused, and a typo in `kind` must not stop traffic either. In both cases,
// kept-objects.ts decides which objects are still served although the file no longer has them. A file that may be half
// written keeps its whole previous state until the caller marks it as settled. If another file defines an object
// meanwhile, as after `mv`, that definition applies immediately.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { addAll, ManyMap } from '#proxy/common/primitives/collections.ts';
import { sharedValue } from '#proxy/common/primitives/same-value.ts';
import type { DocumentFinding } from '#operator/resources/document-reading.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { copyPosition, locationAt, locationOf, setPosition } from './field-lines.ts';
import { FileDocuments } from './file-documents.ts';
import { type FindNeeded, keepObjects, possiblyUnread } from './kept-objects.ts';
import type { FileProblem, FileText } from './manifest-folder.ts';
import type { ObjectEvent } from './object-event.ts';
import type { YamlPart } from '#operator/resources/yaml/yaml.ts';
import { locatedAt } from '#operator/resources/validation/finding.ts';
import { resemblesManifest, resemblesManifestText } from './resemblance.ts';

/** Returns the errors that reject an edit, in which case the previous version stays. An empty list accepts the edit. */
export type EditValidator = (known: RawObject, edited: RawObject) => readonly Diagnostic[];

interface FileState extends FileVersion {
  readonly documents: FileDocuments;
  /** The first definition of each key. */
  readonly objects: Map<string, RawObject>;
  /** Findings that concern this file alone. */
  readonly findings: Diagnostic[];
  /** It has findings, but nothing in it looks like a manifest of ours. */
  readonly isData?: boolean;
  /** The last reported findings, including those that involve other files. */
  reported: readonly Diagnostic[];
}

export class FileTable {
  private readonly files = new Map<string, FileState>();
  /** The files that define each key; the first in order wins. */
  private readonly claims = new ManyMap();
  /** The last reported object of each key. */
  private readonly reported = new Map<string, RawObject>();
  private readonly kinds: Kinds;
  private readonly validateEdit: EditValidator;
  private readonly findNeeded: FindNeeded;

  /** By default, every edit is accepted. */
  constructor(kinds: Kinds, validateEdit: EditValidator = () => [], findNeeded: FindNeeded = () => []) {
    this.kinds = kinds;
    this.validateEdit = validateEdit;
    this.findNeeded = findNeeded;
  }

  get places(): IterableIterator<string> {
    return this.files.keys();
  }

  /** Whether the file defines any object. */
  definesObjects(place: string): boolean {
    return (this.files.get(place)?.objects.size ?? 0) > 0;
  }

  /** Whether the file has lost content, and its previous content still applies. */
  waits(place: string): boolean {
    return this.files.get(place)?.waits === true;
  }

  /** `null` = the file was deleted. `settled`: it is not being written, so missing objects count as deleted. */
  update(place: string, contents: FileText | FileProblem | null, settled = true): ObjectEvent[] {
    const before = this.files.get(place);
    const after = contents === null ? null : stateOf(place, contents, before, this.kinds);
    if (before !== undefined && !settled && losesContent(before, after)) return this.wait(place, before, after);
    if (after !== null) {
      this.refuse(place, before?.objects ?? nothing, after);
      this.files.set(place, after);
      return [...this.settle(place, before?.objects ?? nothing, after.objects), ...this.findingEvents(place)];
    }
    if (before === undefined) return [];
    this.files.delete(place);
    const events = this.settle(place, before.objects, nothing);
    if (before.reported.length > 0) events.push({ type: 'diagnostics', place, diagnostics: [] });
    return events;
  }

  /** Replaces invalid edits by the previous versions, and keeps the removed objects that those versions need. */
  private refuse(
    place: string,
    before: ReadonlyMap<string, RawObject>,
    { objects, missing, findings }: FileState,
  ): void {
    const retained: RawObject[] = [];
    for (const [key, object] of objects) {
      const known = before.get(key) ?? this.movedFrom(place, key);
      if (known === undefined || known === object || missing.has(key)) continue;
      const refusedEdit = this.validateEdit(known, object);
      if (refusedEdit.length === 0) continue;
      retained.push(known);
      copyPosition(object, known);
      objects.set(key, sameAs(known, { ...known, location: object.location, refusedEdit }));
    }
    if (retained.length === 0) return;
    const { kinds } = this;
    const removed = [...missing]
      .flatMap((key) => (objects.has(key) ? [] : (before.get(key) ?? [])))
      .filter(({ kind }) => kinds.get(kind)?.revocable !== true);
    const needed = this.findNeeded(retained, removed, (key) => objects.get(key) ?? this.reported.get(key));
    addAll(findings, keepObjects(needed, 'needed', { place, objects, kinds }));
  }

  /** The served version of an object that no other file defines any more. */
  private movedFrom(place: string, key: string): RawObject | undefined {
    for (const other of this.claims.of(key)) {
      if (other !== place && this.files.get(other)?.missing.has(key) !== true) return undefined;
    }
    return this.reported.get(key);
  }

  private wait(place: string, before: FileState, after: FileState | null): ObjectEvent[] {
    const missing = after?.missing ?? new Set(before.objects.keys());
    // Drop the missing objects for which another file's definition wins.
    const objects = new Map(
      [...before.objects].filter(([key]) => !missing.has(key) || firstOf(this.claims.of(key)) === place),
    );
    this.files.set(place, {
      ...before,
      documents: after?.documents ?? before.documents,
      objects,
      missing,
      waits: true,
    });
    return [...this.settle(place, before.objects, objects), ...this.findingEvents(place)];
  }

  private settle(
    place: string,
    before: ReadonlyMap<string, RawObject>,
    after: ReadonlyMap<string, RawObject>,
  ): ObjectEvent[] {
    const events: ObjectEvent[] = [];
    const shared = new Set<string>();
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      const places = this.claims.of(key);
      for (const other of places) if (other !== place) shared.add(other);
      if (!after.has(key)) this.claims.remove(key, place);
      else if (!places.includes(place)) this.claim(key, place);
      const event = this.objectEvent(key);
      if (event !== null) events.push(event);
    }
    for (const other of shared) addAll(events, this.findingEvents(other));
    return events;
  }

  /** A file that now defines an object takes it over from files that only defined it earlier. */
  private claim(key: string, place: string): void {
    for (const other of this.claims.of(key)) {
      const state = this.files.get(other);
      if (state?.missing.has(key) !== true) continue;
      state.objects.delete(key);
      this.claims.remove(key, other);
    }
    this.claims.add(key, place);
  }

  private objectEvent(key: string): ObjectEvent | null {
    const reported = this.reported.get(key);
    const winner = firstOf(this.claims.of(key));
    const object = winner === null ? undefined : this.files.get(winner)?.objects.get(key);
    if (object === reported) return null;
    if (object === undefined) {
      this.reported.delete(key);
      return reported === undefined
        ? null
        : { type: 'delete', key: { kind: reported.kind, namespace: reported.namespace, name: reported.name } };
    }
    this.reported.set(key, object);
    return { type: 'upsert', object };
  }

  private findingEvents(place: string): ObjectEvent[] {
    const state = this.files.get(place);
    if (state === undefined) return [];
    const diagnostics = [...state.findings, ...this.duplicates(place, state)];
    if (JSON.stringify(diagnostics) === JSON.stringify(state.reported)) return [];
    state.reported = diagnostics;
    return [{ type: 'diagnostics', place, diagnostics, ...(state.isData === true ? { isData: true } : {}) }];
  }

  private duplicates(place: string, state: FileState): Diagnostic[] {
    const found: Diagnostic[] = [];
    for (const [key, object] of state.objects) {
      const claim = this.claims.of(key);
      if (claim.length < 2) continue;
      const winner = firstOf(claim);
      const first = winner === null || winner === place ? undefined : this.files.get(winner)?.objects.get(key);
      if (first !== undefined) found.push(duplicate(object, locationOf(object, ''), first));
    }
    return found;
  }
}

function firstOf(claim: readonly string[]): string | null {
  let first: string | null = null;
  for (const place of claim) if (first === null || place < first) first = place;
  return first;
}

const nothing: ReadonlyMap<string, RawObject> = new Map();
/** The path of an object that is not an item of a list. */
const wholeDocument: readonly never[] = [];

function stateOf(
  place: string,
  contents: FileText | FileProblem,
  before: FileState | undefined,
  kinds: Kinds,
): FileState {
  const state =
    'text' in contents ? readState(place, contents, before, kinds) : brokenState(place, contents, before, kinds);
  if (state.objects.size > 0) return state;
  if (npmFile.test(place)) return { ...state, findings: [] };
  const isOurs = ([text, { values }]: [string, YamlPart]): boolean =>
    values?.some((value) => resemblesManifest(value, kinds)) ?? resemblesManifestText(text, kinds);
  return { ...state, isData: state.findings.length > 0 && ![...state.documents.parts()].some(isOurs) };
}

/** Folders with custom filters contain these, and they are not meant as manifests. */
const npmFile = /(?:^|[\\/])(?:node_modules[\\/]|(?:package|package-lock|[jt]sconfig)\.json$|pnpm-lock\.yaml$)/;

function readState(place: string, contents: FileText, before: FileState | undefined, kinds: Kinds): FileState {
  const { text, yaml = (before ?? unread).documents.parseNext(text) } = contents;
  const documents = new FileDocuments(yaml.parts);
  const findings = [...yaml.problems, ...yaml.doubts].map((problem) => aboutFile(place, problem));
  const objects = new Map<string, RawObject>();
  const readable = new Set<string>();
  let last: string | null = null;
  for (const document of yaml.documents) {
    const { line, source } = document;
    const location = `${place}:${line}`;
    const read = documents.read(document, location, kinds);
    if (read.findings.length === 0) readable.add(source.text);
    const whole = { file: place, source, item: wholeDocument };
    for (const finding of read.findings) {
      findings.push(
        aboutDocument(place, finding.path.length === 0 ? location : locationAt(whole, finding.path), finding),
      );
    }
    for (const [index, object] of read.objects.entries()) {
      const key = keyOf(object);
      const first = objects.get(key);
      last = key;
      const position = { ...whole, item: read.items?.[index] ?? wholeDocument };
      if (first !== undefined) {
        findings.push(duplicate(object, locationAt(position, []), first));
        continue;
      }
      const kept = sameAs(before?.objects.get(key), object);
      setPosition(kept, position);
      objects.set(key, kept);
    }
  }
  const missing = new Set([...(before?.objects.keys() ?? [])].filter((key) => !objects.has(key)));
  const incomplete = findings.some(({ severity, code }) => severity === 'error' && code !== 'DuplicateObject');
  if (incomplete) {
    const lost = [...missing].flatMap((key) => before?.objects.get(key) ?? []);
    const kept = possiblyUnread(lost, { text, readable }, kinds);
    addAll(findings, keepObjects(kept, 'unreadable', { place, objects, kinds }));
  }
  const ended = text.endsWith('\n');
  return { documents, objects, missing, last, ended, waits: false, findings, reported: before?.reported ?? [] };
}

/** Returns the known object if nothing changed, which suppresses the event. Otherwise reuses its unchanged parts. */
function sameAs(known: RawObject | undefined, object: RawObject): RawObject {
  return known === undefined ? object : sharedValue(known, object);
}

function brokenState(place: string, problem: FileProblem, before: FileState | undefined, kinds: Kinds): FileState {
  const known = before ?? unread;
  const objects = new Map<string, RawObject>();
  const kept = keepObjects([...known.objects.values()], 'unreadable', { place, objects, kinds });
  return { ...known, objects, waits: false, findings: [aboutFile(place, problem), ...kept] };
}

const unread: FileState = {
  documents: new FileDocuments(),
  objects: new Map(),
  missing: new Set(),
  last: null,
  ended: false,
  waits: false,
  findings: [],
  reported: [],
};

/** The message begins with the file or, where it is known, the line. */
export function aboutFile(place: string, { code, line, message }: FileProblem): Diagnostic {
  const location = line === undefined ? place : `${place}:${line}`;
  return diagnostic(code, { kind: 'File', namespace: '', name: place }, '', locatedAt(location, message));
}

function aboutDocument(place: string, location: string, finding: DocumentFinding): Diagnostic {
  const { code, kind, namespace, name, message } = finding;
  const object = name === '' ? { kind: 'File', namespace: '', name: place } : { kind, namespace, name };
  return diagnostic(code, object, '', locatedAt(location, message));
}

function duplicate(object: RawObject, location: string, first: RawObject): Diagnostic {
  const { kind, namespace, name } = object;
  const message = `the object also exists at ${locationOf(first, '')}, which is used; rename one of them`;
  return diagnostic('DuplicateObject', { kind, namespace, name }, '', locatedAt(location, message));
}

// Detects a file that may still be partly written. Programs write files in steps: they truncate a file and fill it
// later, start with a comment, or append the output of a second command. In between, the file is readable but
// incomplete.

interface FileVersion {
  readonly objects: ReadonlyMap<string, RawObject>;
  /** Keys of objects that are missing from this version but were in an earlier one. */
  readonly missing: ReadonlySet<string>;
  /** The last object of the text, the only one that may be cut off. */
  readonly last: string | null;
  /** The text ends with a line break. */
  readonly ended: boolean;
  /** A shorter version was seen but is not accepted yet. */
  readonly waits: boolean;
}

/** Whether the new version lacks something that the old one had. `after` is null if the file is gone. */
function losesContent(before: FileVersion, after: FileVersion | null): boolean {
  if (after === null) return before.objects.size > 0;
  for (const key of before.objects.keys()) if (!after.objects.has(key)) return true;
  for (const key of after.missing) if (before.waits || !before.missing.has(key)) return true;
  if (before.ended && !after.ended) return true;
  const [was, is] = [before, after].map(({ objects }) => objects.get(after.last ?? ''));
  return was !== undefined && is !== undefined && (lacks(was.spec, is.spec) || lacks(was.labels, is.labels));
}

/** Whether `after` has less than `before` somewhere: a member, an entry, or the end of a value. */
function lacks(before: unknown, after: unknown): boolean {
  if (before === after || before === null) return false;
  if (after === null) return true;
  if (typeof before !== 'object' || typeof after !== 'object') {
    const [was, is] = [before, after].map((value) => JSON.stringify(value).replaceAll('"', ''));
    return is !== was && was?.startsWith(is ?? '') === true;
  }
  return Object.entries(before).some(
    ([name, member]) => !Object.hasOwn(after, name) || lacks(member, (after as Record<string, unknown>)[name]),
  );
}
