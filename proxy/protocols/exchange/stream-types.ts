// The media types whose bodies are streams. Each predicate includes the types of the predicate before it.

import type { HeaderList } from './headers.ts';

const eventStream = 'text/event-stream';
const liveType = /^\s*(?:text\/event-stream|application\/grpc)/i;
/** Vendors put these names into media types of their own, so they may stand anywhere. */
const streamType = /event-stream|\/grpc|ndjson|jsonl\b|json-?lines|json-seq|stream\+json|x-mixed-replace/i;

/** Server-sent events (HTML 9.2). They are endless by design and may be silent for hours. */
export function isEventStream(headers: HeaderList): boolean {
  const type = headers.get('content-type');
  if (type === undefined || type.length < eventStream.length) return false;
  const next = type.charAt(eventStream.length);
  return (
    type.slice(0, eventStream.length).toLowerCase() === eventStream && (next === '' || next === ';' || next === ' ')
  );
}

/** Server-sent events and gRPC, whose head must not wait for the body. */
export function isLiveStream(headers: HeaderList): boolean {
  return liveType.test(headers.get('content-type') ?? '');
}

/** Also sequences of records, such as NDJSON, which servers use for endless feeds and for ordinary files alike. */
export function mayBeEndless(headers: HeaderList): boolean {
  return streamType.test(headers.get('content-type') ?? '');
}
