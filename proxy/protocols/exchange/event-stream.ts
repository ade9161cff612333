// Responses that are event streams (HTML 9.2). They are endless by design and may be silent for hours.

import type { HeaderList } from './headers.ts';

const eventStream = 'text/event-stream';

export function isEventStream(headers: HeaderList): boolean {
  const type = headers.get('content-type');
  if (type === undefined || type.length < eventStream.length) return false;
  const next = type.charAt(eventStream.length);
  return (
    type.slice(0, eventStream.length).toLowerCase() === eventStream && (next === '' || next === ';' || next === ' ')
  );
}
